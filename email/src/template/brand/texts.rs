//! The words of the built-in layout and confirmation email, in each language that they have.

use crate::template::language::primary_subtag;

/// The words in one language. They are written into markup and Liquid strings without escaping.
pub struct BrandTexts {
    pub language: &'static str,
    pub unsubscribe: &'static str,
    pub privacy: &'static str,
    pub view_in_browser: &'static str,
    pub confirmation_subject: &'static str,
    pub confirmation_text: &'static str,
    pub confirmation_button: &'static str,
}

impl BrandTexts {
    pub fn english() -> &'static BrandTexts {
        &TRANSLATIONS[0]
    }

    /// The words for a language tag, or else the English ones.
    pub fn for_language(tag: &str) -> &'static BrandTexts {
        let found = TRANSLATIONS.iter().find(|texts| texts.language == primary_subtag(tag));
        found.unwrap_or(BrandTexts::english())
    }
}

pub(super) static TRANSLATIONS: &[BrandTexts] = &[
    BrandTexts {
        language: "en",
        unsubscribe: "Unsubscribe",
        privacy: "Privacy policy",
        view_in_browser: "View in browser",
        confirmation_subject: "Please confirm your subscription",
        confirmation_text: "Someone signed up with this email address. If that was you, please confirm. If not, you can ignore this email.",
        confirmation_button: "Confirm subscription",
    },
    BrandTexts {
        language: "ar",
        unsubscribe: "إلغاء الاشتراك",
        privacy: "سياسة الخصوصية",
        view_in_browser: "عرض في المتصفح",
        confirmation_subject: "يُرجى تأكيد اشتراكك",
        confirmation_text: "سجّل أحدهم باستخدام عنوان البريد الإلكتروني هذا. إذا كنت أنت، فيُرجى التأكيد. وإلا فيمكنك تجاهل هذه الرسالة.",
        confirmation_button: "تأكيد الاشتراك",
    },
    BrandTexts {
        language: "de",
        unsubscribe: "Abmelden",
        privacy: "Datenschutzerklärung",
        view_in_browser: "Im Browser ansehen",
        confirmation_subject: "Bitte bestätigen Sie Ihre Anmeldung",
        confirmation_text: "Jemand hat sich mit dieser E-Mail-Adresse angemeldet. Wenn Sie das waren, bestätigen Sie bitte die Anmeldung. Andernfalls können Sie diese E-Mail ignorieren.",
        confirmation_button: "Anmeldung bestätigen",
    },
    BrandTexts {
        language: "es",
        unsubscribe: "Darme de baja",
        privacy: "Política de privacidad",
        view_in_browser: "Ver en el navegador",
        confirmation_subject: "Confirma tu suscripción",
        confirmation_text: "Alguien se ha suscrito con esta dirección de correo. Si has sido tú, confírmalo. Si no, puedes ignorar este mensaje.",
        confirmation_button: "Confirmar suscripción",
    },
    BrandTexts {
        language: "fr",
        unsubscribe: "Se désabonner",
        privacy: "Politique de confidentialité",
        view_in_browser: "Afficher dans le navigateur",
        confirmation_subject: "Veuillez confirmer votre abonnement",
        confirmation_text: "Quelqu’un s’est inscrit avec cette adresse e-mail. Si c’est bien vous, veuillez confirmer. Sinon, vous pouvez ignorer cet e-mail.",
        confirmation_button: "Confirmer l’abonnement",
    },
    BrandTexts {
        language: "it",
        unsubscribe: "Annulla l’iscrizione",
        privacy: "Informativa sulla privacy",
        view_in_browser: "Visualizza nel browser",
        confirmation_subject: "Conferma la tua iscrizione",
        confirmation_text: "Qualcuno si è iscritto con questo indirizzo email. Se sei tu, conferma l’iscrizione. Altrimenti puoi ignorare questa email.",
        confirmation_button: "Conferma l’iscrizione",
    },
    BrandTexts {
        language: "ja",
        unsubscribe: "配信を停止する",
        privacy: "プライバシーポリシー",
        view_in_browser: "ブラウザで表示",
        confirmation_subject: "購読の確認をお願いします",
        confirmation_text: "このメールアドレスで登録のお申し込みがありました。ご本人の場合は、購読を確定してください。お心当たりがない場合は、このメールを無視してください。",
        confirmation_button: "購読を確定する",
    },
    BrandTexts {
        language: "nl",
        unsubscribe: "Afmelden",
        privacy: "Privacybeleid",
        view_in_browser: "Bekijk in je browser",
        confirmation_subject: "Bevestig je aanmelding",
        confirmation_text: "Iemand heeft zich met dit e-mailadres aangemeld. Was jij dat? Bevestig dan je aanmelding. Zo niet, dan kun je deze e-mail negeren.",
        confirmation_button: "Aanmelding bevestigen",
    },
    BrandTexts {
        language: "pl",
        unsubscribe: "Zrezygnuj",
        privacy: "Polityka prywatności",
        view_in_browser: "Wyświetl w przeglądarce",
        confirmation_subject: "Potwierdź subskrypcję",
        confirmation_text: "Ktoś zapisał się, podając ten adres e-mail. Jeśli to Ty, potwierdź subskrypcję. Jeśli nie, zignoruj tę wiadomość.",
        confirmation_button: "Potwierdź subskrypcję",
    },
    BrandTexts {
        language: "pt",
        unsubscribe: "Cancelar inscrição",
        privacy: "Política de privacidade",
        view_in_browser: "Ver no navegador",
        confirmation_subject: "Confirme a sua inscrição",
        confirmation_text: "Alguém se inscreveu com este endereço de e-mail. Se foi você, confirme a inscrição. Caso contrário, pode ignorar este e-mail.",
        confirmation_button: "Confirmar inscrição",
    },
    BrandTexts {
        language: "sv",
        unsubscribe: "Avsluta prenumerationen",
        privacy: "Integritetspolicy",
        view_in_browser: "Visa i webbläsaren",
        confirmation_subject: "Bekräfta din prenumeration",
        confirmation_text: "Någon har anmält sig med den här e-postadressen. Om det var du, bekräfta prenumerationen. Annars kan du bortse från det här mejlet.",
        confirmation_button: "Bekräfta prenumerationen",
    },
    BrandTexts {
        language: "zh",
        unsubscribe: "退订",
        privacy: "隐私政策",
        view_in_browser: "在浏览器中查看",
        confirmation_subject: "请确认您的订阅",
        confirmation_text: "有人使用此邮箱地址申请了订阅。如果是您本人，请确认；如果不是，请忽略此邮件。",
        confirmation_button: "确认订阅",
    },
];
