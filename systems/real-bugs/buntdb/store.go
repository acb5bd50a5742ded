package main

import (
	"errors"

	"github.com/tidwall/buntdb"
)

// A buntStore is a store on BuntDB that syncs every write.
type buntStore struct{ db *buntdb.DB }

func open() (store, error) {
	db, err := buntdb.Open("data.db")
	if err != nil {
		return nil, err
	}
	return buntStore{db}, db.SetConfig(buntdb.Config{SyncPolicy: buntdb.Always, AutoShrinkPercentage: 100, AutoShrinkMinSize: 16 << 10})
}

func ignoreNotFound(err error) error {
	if errors.Is(err, buntdb.ErrNotFound) {
		return nil
	}
	return err
}

func (s buntStore) Close() error { return s.db.Close() }

func (s buntStore) Put(key string, value []byte) error {
	return s.db.Update(func(tx *buntdb.Tx) error {
		_, _, err := tx.Set(key, string(value), nil)
		return err
	})
}

func (s buntStore) Delete(key string) error {
	return s.db.Update(func(tx *buntdb.Tx) error {
		_, err := tx.Delete(key)
		return ignoreNotFound(err)
	})
}

func (s buntStore) Get(key string) (value []byte, err error) {
	err = s.db.View(func(tx *buntdb.Tx) error {
		text, err := tx.Get(key)
		value = []byte(text)
		return ignoreNotFound(err)
	})
	return value, err
}

func (s buntStore) Scan(prefix string) (values [][]byte, err error) {
	err = s.db.View(func(tx *buntdb.Tx) error {
		return tx.AscendRange("", prefix, prefix+"~", func(_, value string) bool {
			values = append(values, []byte(value))
			return true
		})
	})
	return values, err
}
