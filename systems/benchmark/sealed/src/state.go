// The replicated state and its operations.

package main

import (
	"net/http"
	"strconv"
)

// A Version orders states by view, and then by their number of updates.
type Version struct{ View, Sequence int }

func (v Version) before(other Version) bool {
	return v.View < other.View || v.View == other.View && v.Sequence < other.Sequence
}

func (v Version) next() Version {
	return Version{v.View, v.Sequence + 1}
}

type Operation struct{ Kind, Key, Expected, Value string }

// An Update is a batch of operations, with the version that it produces.
type Update struct {
	Version    Version
	Operations []Operation
}

type State struct {
	Version Version
	Values  map[string]string
}

// apply returns the HTTP status of each operation.
func (s *State) apply(update Update) (statuses []int) {
	s.Version = update.Version
	for _, operation := range update.Operations {
		statuses = append(statuses, s.execute(operation))
	}
	return statuses
}

func (s *State) execute(op Operation) int {
	current, exists := s.Values[op.Key]
	switch op.Kind {
	case "put":
		s.Values[op.Key] = op.Value
	case "swap":
		if !exists || current != op.Expected {
			return http.StatusConflict
		}
		s.Values[op.Key] = op.Value
	case "add":
		s.Values[op.Key] = current + op.Value + " "
	case "increment":
		count, _ := strconv.Atoi(current)
		s.Values[op.Key] = strconv.Itoa(count + 1)
	default:
		return http.StatusUnprocessableEntity
	}
	return http.StatusOK
}
