//! The brand colour, and text colours that stay readable with it.

use std::fmt;

/// The lowest contrast that WCAG 2 accepts for normal text.
const MIN_CONTRAST_RATIO: f64 = 4.5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Colour([u8; 3]);

impl Default for Colour {
    fn default() -> Colour {
        Colour([0x25, 0x63, 0xeb])
    }
}

impl Colour {
    const WHITE: Colour = Colour([0xff; 3]);
    const BLACK: Colour = Colour([0; 3]);
    const DARK_GREY: Colour = Colour([0x4b, 0x55, 0x63]);
    pub const LIGHT_GREY: Colour = Colour([0xf3, 0xf4, 0xf6]);

    /// Parses `#rgb` or `#rrggbb`.
    pub fn parse(text: &str) -> Result<Colour, String> {
        let digits = text.strip_prefix('#').unwrap_or(text);
        let digits: String = match digits.len() {
            3 => digits.chars().flat_map(|digit| [digit, digit]).collect(),
            _ => digits.to_owned(),
        };
        let mut channels = [0; 3];
        match hex::decode_to_slice(digits, &mut channels) {
            Ok(()) => Ok(Colour(channels)),
            Err(_) => Err("`Colour` must be a hexadecimal colour, such as #0f766e".to_owned()),
        }
    }

    /// The text colour, white or black, that is readable on this background.
    pub fn text_colour(self) -> Colour {
        if self.contrast_with_white() >= MIN_CONTRAST_RATIO { Colour::WHITE } else { Colour::BLACK }
    }

    /// The colour of small print on this background: grey, if that is readable.
    pub fn small_print_colour(self) -> Colour {
        let contrast = Colour::DARK_GREY.contrast_with_white() / self.contrast_with_white();
        if contrast >= MIN_CONTRAST_RATIO { Colour::DARK_GREY } else { self.text_colour() }
    }

    /// This colour, darkened as far as is needed to read it on white.
    pub fn readable_on_white(mut self) -> Colour {
        while self.contrast_with_white() < MIN_CONTRAST_RATIO {
            self.0 = self.0.map(|channel| channel - channel.div_ceil(16));
        }
        self
    }

    fn contrast_with_white(self) -> f64 {
        let [red, green, blue] = self.0.map(|channel| match f64::from(channel) / 255.0 {
            value if value <= 0.04045 => value / 12.92,
            value => ((value + 0.055) / 1.055).powf(2.4),
        });
        1.05 / (0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05)
    }
}

impl fmt::Display for Colour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", hex::encode(self.0))
    }
}
