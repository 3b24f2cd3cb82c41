// The part that the three programs share. Run one with: go run quorate.go cas.go
package main

import (
	"encoding/json"
	"errors"
	"log"
	"os"
	"time"

	"github.com/nats-io/nats.go"
)

var (
	cluster = env("QUORATE_CLUSTER", "demo")
	user    = env("QUORATE_USER", "any")
)

type Fields = map[string]any

type Error struct{ Code, Message string }

func (e *Error) Error() string { return e.Code + ": " + e.Message }

func hasCode(err error, code string) bool {
	var coded *Error
	return errors.As(err, &coded) && coded.Code == code
}

// isTransient says whether a call that is safe to repeat may succeed later.
func isTransient(err error) bool {
	return errors.Is(err, nats.ErrTimeout) || errors.Is(err, nats.ErrNoResponders) ||
		hasCode(err, "UNAVAILABLE") || hasCode(err, "TIMEOUT")
}

func connect() *nats.Conn {
	inbox := nats.CustomInboxPrefix("quorate." + cluster + ".inbox." + user)
	nc, err := nats.Connect(env("NATS_URL", nats.DefaultURL), inbox)
	must(err)
	return nc
}

// call repeats a request that was certainly not applied, as happens while nodes or gateways restart.
func call(nc *nats.Conn, name string, fields Fields, result any) error {
	for retries := 0; ; retries++ {
		err := send(nc, name, fields, result)
		if retries == 20 || !(errors.Is(err, nats.ErrNoResponders) || hasCode(err, "UNAVAILABLE")) {
			return err
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// send sends one request to the ensemble "demo", and decodes the reply into result.
func send(nc *nats.Conn, name string, fields Fields, result any) error {
	fields["ensemble"], fields["timeoutMs"] = "demo", 5000
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	waitMs, _ := fields["waitMs"].(int)
	timeout := time.Duration(waitMs+6000) * time.Millisecond
	reply, err := nc.Request("quorate."+cluster+".api."+user+"."+name, body, timeout)
	if err != nil {
		return err
	}
	var failure struct{ Error *Error }
	if err := json.Unmarshal(reply.Data, &failure); err != nil {
		return err
	}
	if failure.Error != nil {
		return failure.Error
	}
	return json.Unmarshal(reply.Data, &result)
}

func env(name, otherwise string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return otherwise
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
