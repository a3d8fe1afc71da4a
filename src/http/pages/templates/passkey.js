
// Passkeys. Their forms stay hidden where this cannot run.
const fromBase64 = text => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), c => c.charCodeAt(0));
// Some password managers answer with text in place of bytes, and lack toJSON.
const toBase64 = value => !value || typeof value === "string" ? value : btoa(String.fromCharCode(...new Uint8Array(value)));

for (const form of window.PublicKeyCredential ? all("form[data-passkey]") : []) {
  const publicKey = JSON.parse(form.dataset.passkey);
  publicKey.challenge = fromBase64(publicKey.challenge);
  for (const known of [publicKey.user ?? [], publicKey.allowCredentials ?? publicKey.excludeCredentials].flat()) {
    known.id = fromBase64(known.id);
  }
  let open;
  const ask = async mediation => {
    open?.abort();
    open = new AbortController();
    const ceremony = publicKey.user ? "create" : "get";
    const { id, rawId, response: told } = await navigator.credentials[ceremony]({ publicKey, mediation, signal: open.signal });
    const response = { transports: told.getTransports?.() };
    for (const name of ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"]) {
      response[name] = toBase64(told[name]);
    }
    form.elements.passkey.value = JSON.stringify({ id, rawId: toBase64(rawId), response });
    for (const { name, value } of all("input[type=checkbox]:checked, #invitation .pair input")) {
      form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
    }
    form.submit();
  };
  // Lets the browser list passkeys below the field of the address.
  const offer = async () => {
    if (all("[autocomplete$=webauthn]").length && await PublicKeyCredential.isConditionalMediationAvailable?.()) {
      ask("conditional").catch(() => {});
    }
  };
  form.addEventListener("submit", event => {
    event.preventDefault();
    event.stopPropagation();
    ask().catch(error => {
      if (error.name === "AbortError") return;
      const alert = form.querySelector(".alert");
      if (error.name === "InvalidStateError") alert.textContent = alert.dataset.known;
      alert.hidden = false;
      offer();
    });
  });
  for (const part of [form, ...all(".with-passkeys")]) part.hidden = false;
  for (const part of all(".without-passkeys")) part.hidden = true;
  offer();
}
