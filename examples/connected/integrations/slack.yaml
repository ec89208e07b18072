integration: slack
credentials:
  token: { file: slack-token }
