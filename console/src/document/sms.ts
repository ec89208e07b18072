/** Text messages are webhooks that call an endpoint's `send_sms` operation. */
export const SEND_SMS_OPERATION = "send_sms";

// The default alphabet of 3GPP TS 23.038, and its extension, whose characters count twice.
const GSM_BASIC_CHAR = /^[\n\r -Z_a-z£¥èéùìòÇØøÅåΔΦΓΛΩΠΨΣΘΞÆæßÉ¤¡ÄÖÑÜ§¿äöñüà]$/;
const GSM_EXTENDED_CHAR = /^[\f^{}\\[~\]|€]$/;

export interface SmsSize {
  characters: number;
  /** The parts in which it is sent and billed. */
  segments: number;
  /** The characters that force the whole message into Unicode. */
  unicode: string[];
}

export function smsSize(text: string): SmsSize {
  const characters = Array.from(text);
  const unicode = [...new Set(characters.filter((one) => !GSM_BASIC_CHAR.test(one) && !GSM_EXTENDED_CHAR.test(one)))];
  const isUnicode = unicode.length > 0;
  const widths = characters.map((one) => (!isUnicode && GSM_EXTENDED_CHAR.test(one) ? 2 : one.length));
  const [single, joined] = isUnicode ? [70, 67] : [160, 153];
  const room = widths.reduce((sum, width) => sum + width, 0) <= single ? single : joined;
  let segments = 0;
  let left = 0;
  for (const width of widths) {
    // A character is never split between segments.
    if (width > left) [segments, left] = [segments + 1, room];
    left -= width;
  }
  return { characters: characters.length, segments, unicode };
}
