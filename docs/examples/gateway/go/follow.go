// Keeps a copy of the keys below "jobs/", and prints it whenever it has changed.
package main

import (
	"fmt"
	"time"
)

func main() {
	nc := connect()
	jobs, synced := map[string]any{}, false
	var cursor *string
	for {
		var reply struct {
			Cursor string
			Events []struct {
				Type, Key string
				Entry     struct {
					Key   string
					Value any
				}
			}
		}
		err := call(nc, "changes", Fields{"prefix": "jobs/", "cursor": cursor, "waitMs": 10000}, &reply)
		if isTransient(err) {
			time.Sleep(time.Second)
			continue
		}
		must(err)
		for _, event := range reply.Events {
			switch event.Type {
			case "put":
				jobs[event.Entry.Key] = event.Entry.Value
			case "delete":
				delete(jobs, event.Key)
			case "synced":
				synced = true
			case "reset":
				jobs, synced = map[string]any{}, false
			}
		}
		cursor = &reply.Cursor
		if synced && len(reply.Events) > 0 {
			fmt.Println(jobs)
		}
	}
}
