package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const keyLifetime = 10 * time.Minute

var (
	errKeysUnavailable = errors.New("the issuer's keys cannot be fetched")
	errUnknownKey      = errors.New("the issuer has no such key")
	client             = &http.Client{Timeout: 5 * time.Second}
)

// KeyCache holds the issuer's public keys.
type KeyCache struct {
	url      string
	cooldown time.Duration
	// Tokens with a known key do not wait for a fetch.
	current atomic.Pointer[keySet]

	fetching  sync.Mutex // guards the fields below
	nextFetch time.Time
	lastError error
}

type keySet struct {
	keys    map[string]ed25519.PublicKey
	expires time.Time
}

// DiscoverKeys asks the issuer where its keys are. The cooldown between fetches keeps forged tokens from flooding it.
func DiscoverKeys(issuer string, cooldown time.Duration) (*KeyCache, error) {
	var discovery struct {
		URL string `json:"jwks_uri"`
	}
	if err := getJSON(issuer+"/.well-known/openid-configuration", &discovery); err != nil {
		return nil, err
	}
	return &KeyCache{url: discovery.URL, cooldown: cooldown}, nil
}

// Find returns the key with this id. An unknown id causes a fetch, because the issuer may have rotated its keys.
func (c *KeyCache) Find(id string) (ed25519.PublicKey, error) {
	if key := c.cached(id); key != nil {
		return key, nil
	}
	c.fetching.Lock()
	defer c.fetching.Unlock()
	if !time.Now().Before(c.nextFetch) {
		if c.lastError = c.fetch(); c.lastError != nil {
			log.Printf("cannot fetch the keys: %v", c.lastError)
		}
		c.nextFetch = time.Now().Add(c.cooldown)
	}
	if key := c.cached(id); key != nil {
		return key, nil
	}
	if c.lastError != nil {
		return nil, errKeysUnavailable
	}
	return nil, errUnknownKey
}

func (c *KeyCache) cached(id string) ed25519.PublicKey {
	if set := c.current.Load(); set != nil && time.Now().Before(set.expires) {
		return set.keys[id]
	}
	return nil
}

func (c *KeyCache) fetch() error {
	var document struct {
		Keys []struct{ Kid, Crv, X string }
	}
	if err := getJSON(c.url, &document); err != nil {
		return err
	}
	keys := map[string]ed25519.PublicKey{}
	for _, jwk := range document.Keys {
		key, err := base64.RawURLEncoding.DecodeString(jwk.X)
		if err == nil && jwk.Crv == "Ed25519" && len(key) == ed25519.PublicKeySize {
			keys[jwk.Kid] = key
		}
	}
	c.current.Store(&keySet{keys: keys, expires: time.Now().Add(keyLifetime)})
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
