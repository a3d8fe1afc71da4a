// Stands in for password managers that answer with text in standard Base64 where browsers give bytes, and have no methods.
const asText = bytes => bytes && btoa(String.fromCharCode(...new Uint8Array(bytes)));
for (const ceremony of ["create", "get"]) {
  const real = navigator.credentials[ceremony].bind(navigator.credentials);
  navigator.credentials[ceremony] = async options => {
    const { rawId, response } = await real(options);
    const names = ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"];
    return { id: asText(rawId), response: Object.fromEntries(names.map(name => [name, asText(response[name]) ?? ""])) };
  };
}
