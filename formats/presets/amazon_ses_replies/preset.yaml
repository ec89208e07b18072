title: Amazon SES replies
description: Let journeys wait for a reply to an email, or stop on one.
settings:
  - name: topic
    description: The ARN of the SNS topic for incoming email, which starts with arn:aws:sns
    example: arn:aws:sns:eu-west-1:123456789012:replies
setup: >-
  Have Amazon SES send the email that it receives to the URL, and use its receiving address as Reply-To.
