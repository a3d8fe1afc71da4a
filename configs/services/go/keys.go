package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	errKeysUnavailable = errors.New("the issuer's keys cannot be fetched")
	errUnknownKey      = errors.New("the issuer has no such key")
	client             = &http.Client{Timeout: 5 * time.Second}
)

// KeyCache holds the issuer's public keys.
type KeyCache struct {
	url      string
	cooldown time.Duration
	// Keys are fetched again after refreshAfter. While that fails, they count until keepFor.
	refreshAfter, keepFor time.Duration
	// Tokens with a known key do not wait for a fetch.
	current atomic.Pointer[keySet]

	fetching  sync.Mutex // guards the fields below
	nextFetch time.Time
	lastError error
}

type keySet struct {
	keys    map[string]*PublicKey
	fetched time.Time
}

// DiscoverKeys asks the issuer where its keys are. The cooldown between fetches keeps forged tokens from flooding it.
func DiscoverKeys(issuer string, cooldown time.Duration) (*KeyCache, error) {
	var discovery struct {
		URL string `json:"jwks_uri"`
	}
	base := strings.TrimSuffix(issuer, "/")
	if err := getJSON(base+"/.well-known/openid-configuration", &discovery); err != nil {
		return nil, err
	}
	return &KeyCache{url: discovery.URL, cooldown: cooldown, refreshAfter: 10 * time.Minute, keepFor: 24 * time.Hour}, nil
}

// Find returns the key with this id. An unknown id causes a fetch, because the issuer may have rotated its keys.
func (c *KeyCache) Find(id string) (*PublicKey, error) {
	if key := c.cached(id, c.refreshAfter); key != nil {
		return key, nil
	}
	// While one request waits for the issuer, the others use the old keys.
	if old := c.cached(id, c.keepFor); old == nil {
		c.fetching.Lock()
	} else if !c.fetching.TryLock() {
		return old, nil
	}
	defer c.fetching.Unlock()
	if !time.Now().Before(c.nextFetch) {
		if c.lastError = c.fetch(); c.lastError != nil {
			log.Printf("cannot fetch the keys: %v", c.lastError)
		}
		c.nextFetch = time.Now().Add(c.cooldown)
	}
	if key := c.cached(id, c.keepFor); key != nil {
		return key, nil
	}
	if c.lastError != nil {
		return nil, errKeysUnavailable
	}
	return nil, errUnknownKey
}

func (c *KeyCache) cached(id string, maxAge time.Duration) *PublicKey {
	if set := c.current.Load(); set != nil && time.Since(set.fetched) < maxAge {
		return set.keys[id]
	}
	return nil
}

func (c *KeyCache) fetch() error {
	var document struct{ Keys []jwk }
	if err := getJSON(c.url, &document); err != nil {
		return err
	}
	if len(document.Keys) == 0 {
		return fmt.Errorf("%s lists no keys", c.url)
	}
	keys := map[string]*PublicKey{}
	for _, published := range document.Keys {
		keys[published.Kid] = published.publicKey()
	}
	c.current.Store(&keySet{keys: keys, fetched: time.Now()})
	return nil
}

func getJSON(url string, into any) error {
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(into)
}
