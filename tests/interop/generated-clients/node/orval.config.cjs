module.exports = {
  api: {
    input: './openapi.json',
    output: { target: './generated/orval.ts', client: 'fetch', headers: true, baseUrl: process.env.BASE_URL },
  },
}
