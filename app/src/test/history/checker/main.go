// Checks with Porcupine that the history of each object is linearizable. The argument is a file
// with one operation per line, as OperationLog.java writes it. Violations cause exit status 1.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Object, Action, Value, Expected, Outcome string
	Field                                    int
	Call, Return                             int64
}

// Field 0 is the value, which is empty if the object is absent. The maintenance mode and the check
// of a service are further fields, which exist only as long as the service does.
type fields [3]string

// A kill returns an object to its saved state, which includes every acknowledged write.
type state struct{ served, saved fields }

// apply returns the result of a write, and whether its precondition holds.
func apply(old fields, op operation) (fields, bool) {
	if (op.Action == "cas" && old[0] != op.Expected) || (op.Field > 0 && old[0] == "") {
		return old, false
	}
	if op.Field == 0 && op.Value == "" {
		return fields{}, true
	}
	old[op.Field] = op.Value
	return old, true
}

func step(current, input, _ any) []any {
	now, op := current.(state), input.(operation)
	next, applies := apply(now.served, op)
	only := func(isLegal bool, result state) []any {
		if isLegal {
			return []any{result}
		}
		return nil
	}
	switch {
	case op.Action == "kill":
		return []any{state{now.saved, now.saved}}
	case op.Action == "read":
		return only(now.served[op.Field] == op.Value, now)
	case op.Outcome == "OK":
		// As in Consul, a conditional deletion of an absent key may succeed.
		return only(applies || (op.Field == 0 && op.Value == "" && next[0] == ""), state{next, next})
	case op.Outcome == "ABSENT":
		return only(now.served[op.Field] == "", state{next, next})
	case op.Outcome == "REFUSED":
		return only(!applies, now)
	case op.Outcome == "UNSAVED":
		saved, _ := apply(now.saved, op)
		return []any{now, state{next, now.saved}, state{next, saved}}
	default:
		return []any{now, state{next, next}}
	}
}

// extend lets each gossiped write last ten seconds longer, or until its value is first read.
// Without a bound, the search would try every subset of these writes.
func extend(history []porcupine.Operation) {
	firstRead := map[string]int64{}
	for _, entry := range history {
		if op := entry.Input.(operation); op.Action == "read" && firstRead[op.Value] == 0 {
			firstRead[op.Value] = op.Return
		}
	}
	for i, entry := range history {
		if op := entry.Input.(operation); op.Outcome == "GOSSIPED" {
			history[i].Return += int64(10 * time.Second)
			if read := firstRead[op.Value]; read > op.Call {
				history[i].Return = read
			}
		}
	}
}

// explain prints the operations around the first one that no order can explain.
func explain(history []porcupine.Operation, info porcupine.LinearizationInfo) {
	explained := map[int]bool{}
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(explained) {
			explained = map[int]bool{}
			for _, i := range order {
				explained[i] = true
			}
		}
	}
	first := -1
	for i, op := range history {
		if !explained[i] && (first < 0 || op.Return < history[first].Return) {
			first = i
		}
	}
	for i, entry := range history {
		op, mark := entry.Input.(operation), " "
		if i == first {
			mark = ">"
		}
		if op.Call <= history[first].Return && (i > first-12 || (op.Action != "read" && i > first-100)) {
			fmt.Printf("%s %d..%d us: %s[%d] %s %q %s\n", mark, op.Call/1000, op.Return/1000,
				op.Action, op.Field, op.Expected, op.Value, op.Outcome)
		}
	}
}

func main() {
	file, err := os.Open(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	objects := map[string][]porcupine.Operation{}
	for lines := json.NewDecoder(file); lines.More(); {
		var op operation
		if err := lines.Decode(&op); err != nil {
			log.Fatal(err)
		}
		objects[op.Object] = append(objects[op.Object], porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	model := porcupine.NondeterministicModel{Init: func() []any { return []any{state{}} }, Step: step}
	status := 0
	for name, history := range objects {
		sort.Slice(history, func(i, j int) bool { return history[i].Call < history[j].Call })
		extend(history)
		switch result, info := porcupine.CheckOperationsVerbose(model.ToModel(), history, time.Minute); result {
		case porcupine.Illegal:
			fmt.Printf("%s is not linearizable:\n", name)
			explain(history, info)
			status = 1
		case porcupine.Unknown:
			fmt.Printf("the check of %s has timed out\n", name)
			status = 1
		}
	}
	os.Exit(status)
}
