package store_test

import (
	"testing"

	"pgregory.net/rapid"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// Goal: a store has the same properties wherever its values are. Method: those of property_test.go.
func TestProperties_HoldWithValuesInAMap(t *testing.T) {
	checkProperties(t, func(*rapid.T) values.Engine { return new(values.Memory) })
}

func checkProperties(t *testing.T, open func(*rapid.T) values.Engine) {
	newValues := func(t *rapid.T) store.Values { return values.New(open(t), 0, func(err error) { t.Error(err) }) }
	t.Run("naive", func(t *testing.T) { store.AgreesWithNaiveStore(t, newValues) })
	t.Run("filled", func(t *testing.T) { store.AgreesWithNaiveStoreWhenFilled(t, newValues) })
	t.Run("reads", func(t *testing.T) { store.ReadTxnAnswersAsAReplicatedTxn(t, newValues) })
}
