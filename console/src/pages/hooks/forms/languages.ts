// The languages that a form's default texts have.

/** The name of each language, and the statement of consent that a new form starts with. */
const languages = {
  en: { name: "English", wording: "I agree to receive news and offers by email. I can unsubscribe at any time." },
  ar: {
    name: "Arabic",
    wording: "أوافق على تلقّي الأخبار والعروض عبر البريد الإلكتروني. يمكنني إلغاء الاشتراك في أي وقت.",
  },
  zh: { name: "Chinese", wording: "我同意通过电子邮件接收资讯和优惠信息。我可以随时退订。" },
  nl: {
    name: "Dutch",
    wording: "Ik ga ermee akkoord nieuws en aanbiedingen per e-mail te ontvangen. Ik kan me op elk moment afmelden.",
  },
  fr: {
    name: "French",
    wording: "J’accepte de recevoir des actualités et des offres par e-mail. Je peux me désabonner à tout moment.",
  },
  de: {
    name: "German",
    wording: "Ich möchte Neuigkeiten und Angebote per E-Mail erhalten. Ich kann mich jederzeit abmelden.",
  },
  it: {
    name: "Italian",
    wording: "Acconsento a ricevere novità e offerte via email. Posso annullare l’iscrizione in qualsiasi momento.",
  },
  ja: {
    name: "Japanese",
    wording: "お知らせやお得な情報をメールで受け取ることに同意します。配信はいつでも停止できます。",
  },
  pl: {
    name: "Polish",
    wording: "Zgadzam się na otrzymywanie nowości i ofert e-mailem. Mogę zrezygnować w każdej chwili.",
  },
  pt: {
    name: "Portuguese",
    wording: "Aceito receber novidades e ofertas por e-mail. Posso cancelar a inscrição a qualquer momento.",
  },
  es: {
    name: "Spanish",
    wording: "Acepto recibir novedades y ofertas por correo electrónico. Puedo darme de baja en cualquier momento.",
  },
  sv: {
    name: "Swedish",
    wording: "Jag vill få nyheter och erbjudanden via e-post. Jag kan avsluta prenumerationen när som helst.",
  },
};

const languageOf = (tag: string) =>
  new Map(Object.entries(languages)).get(tag.split(/[-_]/, 1)[0]?.toLowerCase() ?? "") ?? languages.en;

export const FORM_LANGUAGES = Object.keys(languages);

export const languageName = (tag: string) =>
  `${languageOf(tag).name}${FORM_LANGUAGES.includes(tag) ? "" : ` (${tag})`}`;

export const defaultWording = (tag: string) => languageOf(tag).wording;
