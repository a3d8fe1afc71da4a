package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

type object = map[string]any

var encode = base64.RawURLEncoding.EncodeToString

type signingKey struct {
	id      string
	public  ed25519.PublicKey
	private ed25519.PrivateKey
}

func newKey(id string) *signingKey {
	public, private, _ := ed25519.GenerateKey(nil)
	return &signingKey{id, public, private}
}

// fixture is the service with a stand-in for hellojohn.
type fixture struct {
	testing.TB
	issuer    *httptest.Server
	published atomic.Pointer[signingKey]
	service   http.Handler
}

func start(t testing.TB, key *signingKey, cooldown time.Duration) *fixture {
	f := &fixture{TB: t}
	f.published.Store(key)
	f.issuer = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := f.published.Load()
		if key == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		jwk := object{"kty": "OKP", "crv": "Ed25519", "kid": key.id, "x": encode(key.public)}
		// One document serves as discovery and as key set.
		_ = json.NewEncoder(w).Encode(object{"jwks_uri": "http://" + r.Host, "keys": []object{jwk}})
	}))
	t.Cleanup(f.issuer.Close)
	keys, err := DiscoverKeys(f.issuer.URL, cooldown)
	if err != nil {
		t.Fatal(err)
	}
	f.service = routes(&Verifier{Issuer: f.issuer.URL, Audience: "api", Tenant: "acme", Keys: keys})
	return f
}

func (f *fixture) sign(key *signingKey, typ string, changes object) string {
	claims := object{
		"iss": f.issuer.URL, "aud": "api", "tid": "acme", "sub": "ann",
		"exp": time.Now().Unix() + 900, "roles": []string{"reader"},
	}
	for name, value := range changes {
		claims[name] = value
	}
	header, _ := json.Marshal(object{"alg": "EdDSA", "typ": typ, "kid": key.id})
	payload, _ := json.Marshal(claims)
	signed := encode(header) + "." + encode(payload)
	return signed + "." + encode(ed25519.Sign(key.private, []byte(signed)))
}

func (f *fixture) status(token string) int {
	request, response := httptest.NewRequest("GET", "/hello", nil), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+token)
	f.service.ServeHTTP(response, request)
	return response.Code
}

func (f *fixture) expect(want int, token string) {
	f.Helper()
	if got := f.status(token); got != want {
		f.Errorf("got %d, want %d", got, want)
	}
}

func TestOnlyAValidTokenWithTheRoleGetsIn(t *testing.T) {
	key := newKey("one")
	f := start(t, key, 0)
	f.expect(200, f.sign(key, "at+jwt", nil))
	f.expect(200, f.sign(key, "at+jwt", object{"aud": []string{"other", "api"}}))
	f.expect(403, f.sign(key, "at+jwt", object{"roles": []string{"proofreader"}}))
	f.expect(401, f.sign(key, "at+jwt", object{"iss": "other"}))
	f.expect(401, f.sign(key, "at+jwt", object{"aud": "other"}))
	f.expect(401, f.sign(key, "at+jwt", object{"tid": "other"}))
	f.expect(401, f.sign(key, "at+jwt", object{"exp": time.Now().Unix() - 60}))
	f.expect(401, f.sign(key, "at+jwt", object{"exp": nil}))
	f.expect(401, f.sign(key, "at+jwt", object{"nbf": time.Now().Unix() + 900}))
	f.expect(401, f.sign(key, "JWT", nil))
	f.expect(401, f.sign(newKey("one"), "at+jwt", nil))
}

func TestKeysFollowARotationAndOutlastAnOutage(t *testing.T) {
	old, next := newKey("one"), newKey("two")
	f := start(t, old, 0)
	f.expect(200, f.sign(old, "at+jwt", nil))
	f.published.Store(next)
	f.expect(200, f.sign(next, "at+jwt", nil))
	f.expect(401, f.sign(old, "at+jwt", nil))
	f.published.Store(nil)
	f.expect(503, f.sign(old, "at+jwt", nil))
	f.expect(200, f.sign(next, "at+jwt", nil))
}

func TestUnknownKeysCauseNoFetchDuringTheCooldown(t *testing.T) {
	key := newKey("one")
	f := start(t, key, time.Hour)
	f.expect(200, f.sign(key, "at+jwt", nil))
	f.published.Store(nil)
	f.expect(401, f.sign(newKey("two"), "at+jwt", nil))
}

func FuzzForgedTokensAreRefused(fuzz *testing.F) {
	f := start(fuzz, newKey("one"), time.Minute)
	for _, token := range []string{"", "x", "..", f.sign(newKey("one"), "at+jwt", nil)} {
		fuzz.Add(token)
	}
	fuzz.Fuzz(func(t *testing.T, token string) {
		if got := f.status(token); got != 401 {
			t.Errorf("got %d, want 401", got)
		}
	})
}
