// Does three steps of a job under a lock. The guard refuses a write if the lock was lost.
package main

import (
	"fmt"
	"log"
	"time"
)

func main() {
	nc := connect()
	defer nc.Close()
	var held struct {
		Lock, Token string
		ValidForMs  time.Duration
	}
	must(call(nc, "acquire", Fields{"name": "report", "ttlMs": 10000, "waitMs": 60000}, &held))
	for step := 1; step <= 3; step++ {
		sent := time.Now()
		must(call(nc, "renew", Fields{"lock": held.Lock}, &held))
		// Work outside Quorate must end by this time, or pass held.Token on as a fencing token.
		if time.Since(sent) >= held.ValidForMs*time.Millisecond {
			log.Fatal("the lock may have expired")
		}
		must(call(nc, "put", Fields{"key": "jobs/report", "value": step, "guard": held.Lock}, nil))
		fmt.Println("step", step, "with token", held.Token)
	}
	must(call(nc, "release", Fields{"lock": held.Lock}, nil))
}
