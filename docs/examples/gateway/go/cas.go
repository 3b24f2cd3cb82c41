// Adds 10 to a balance with a compare-and-swap.
package main

import "fmt"

func main() {
	nc := connect()
	defer nc.Close()
	for {
		var read struct{ Entry Fields }
		must(call(nc, "get", Fields{"key": "balance"}, &read))
		name, write := "create", Fields{"key": "balance", "value": 10}
		if read.Entry != nil {
			// The whole entry goes back: its type keeps dates and maps, and its ttlMs the expiry.
			name, write = "update", read.Entry
			write["value"] = write["value"].(float64) + 10
		}
		// Only PRECONDITION_FAILED starts over. After a timeout, the write may have been applied.
		if err := call(nc, name, write, nil); !hasCode(err, "PRECONDITION_FAILED") {
			must(err)
			fmt.Println("balance", write["value"])
			return
		}
	}
}
