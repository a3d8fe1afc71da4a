export const { ISSUER, CLIENT_ID, REDIRECT_URI: PAGE } = process.env
