package main

import (
	"errors"
	"sync"

	"github.com/dgraph-io/badger"
)

// A badgerStore is a store on Badger that syncs every write.
type badgerStore struct {
	db *badger.DB
	// Close waits for the requests that hold this.
	open sync.RWMutex
}

func open() (store, error) {
	// Without Truncate, a database whose last write is incomplete cannot be opened.
	options := badger.DefaultOptions("db").WithTruncate(true).
		WithMaxTableSize(16 << 10).WithLevelOneSize(64 << 10).WithNumLevelZeroTables(2).
		WithValueLogFileSize(1 << 20).WithValueLogMaxEntries(1000)
	db, err := badger.Open(options)
	return &badgerStore{db: db}, err
}

func (s *badgerStore) Close() error {
	s.open.Lock()
	return s.db.Close()
}

func (s *badgerStore) update(change func(*badger.Txn) error) error {
	s.open.RLock()
	defer s.open.RUnlock()
	return s.db.Update(change)
}

func (s *badgerStore) view(read func(*badger.Txn) error) error {
	s.open.RLock()
	defer s.open.RUnlock()
	return s.db.View(read)
}

func (s *badgerStore) Put(key string, value []byte) error {
	return s.update(func(txn *badger.Txn) error { return txn.Set([]byte(key), value) })
}

func (s *badgerStore) Delete(key string) error {
	return s.update(func(txn *badger.Txn) error { return txn.Delete([]byte(key)) })
}

func (s *badgerStore) Get(key string) (value []byte, err error) {
	err = s.view(func(txn *badger.Txn) error {
		item, err := txn.Get([]byte(key))
		if errors.Is(err, badger.ErrKeyNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		value, err = item.ValueCopy(nil)
		return err
	})
	return value, err
}

func (s *badgerStore) Scan(prefix string) (values [][]byte, err error) {
	err = s.view(func(txn *badger.Txn) error {
		rows := txn.NewIterator(badger.IteratorOptions{Prefix: []byte(prefix)})
		defer rows.Close()
		for rows.Rewind(); rows.Valid(); rows.Next() {
			value, err := rows.Item().ValueCopy(nil)
			if err != nil {
				return err
			}
			values = append(values, value)
		}
		return nil
	})
	return values, err
}
