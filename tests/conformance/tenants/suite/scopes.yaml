scopes:
  - name: profile
    claims: [name, given_name, family_name, middle_name, nickname, preferred_username, profile, picture, website, gender,
      birthdate, zoneinfo, locale, updated_at]
  - name: address
    claims: [address]
  - name: phone
    claims: [phone_number, phone_number_verified]
