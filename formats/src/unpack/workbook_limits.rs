//! Checks a workbook before calamine loads it. A few bytes of XML can become a large value in
//! memory, so this module reads the same parts with the same parser, and adds up what calamine 0.41
//! would build from them.

use super::archive::{self, Archive};
use super::workbook::FILE_KIND;
use super::{
    BUFFER_BYTES, Deadline, EXPANSION_ALLOWANCE_BYTES, ExpansionLimit, SeekableSource, ZIP_MAGIC,
    damaged_file, invalid_file,
};
use quick_xml::errors::{Error, IllFormedError};
use quick_xml::events::{BytesStart, Event};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, Hash as _, Hasher as _, RandomState};
use std::io::{self, BufRead as _, BufReader, Read};

/// How many times its size a workbook may expand to, as XML and in memory. Real ones reach
/// about 20.
const MAX_EXPANSION_RATIO: u64 = 100;
/// The most memory for an upload's strings, styles, names and merged ranges.
const MAX_UPLOAD_MEMORY_BYTES: u64 = 192 << 20;
/// Excel allows 65,490 cell styles, and as many named ones.
const MAX_STYLES: u64 = 250_000;
const MAX_SHEETS: u64 = 10_000;
/// The most XML in one cell, string, name, tag or comment. A cell in Excel has at most 32,767
/// characters.
const MAX_VALUE_BYTES: u64 = 4 << 20;
/// The longest name of an element, and the longest tag of a sheet.
const MAX_NAME_BYTES: usize = 1 << 10;
const MAX_XML_DEPTH: usize = 256;
/// The memory for one item apart from its text, including the spare capacity of its list.
const BYTES_PER_STRING: u64 = 56;
const BYTES_PER_STYLE: u64 = 400;
const BYTES_PER_ITEM: u64 = 200;
const BYTES_PER_RANGE: u64 = 64;

thread_local! {
    static HASH_KEYS: RandomState = RandomState::new();
    /// The keyed hash and result of the last workbook that passed the check, cached because an
    /// import opens its file several times.
    static LAST_ACCEPTED_WORKBOOK: Cell<Option<(u64, WorkbookFeatures)>> = const { Cell::new(None) };
}

/// Workbook features that require a second pass over a sheet.
#[derive(Clone, Copy, Default)]
pub(super) struct WorkbookFeatures {
    pub has_merged_cells: bool,
    pub has_formulas: bool,
    /// Whether the workbook asks to be recalculated when it is opened, as those written by
    /// libraries do.
    pub needs_recalculation: bool,
}

pub(super) fn check(
    source: &SeekableSource,
    limit: &ExpansionLimit,
) -> io::Result<WorkbookFeatures> {
    let hash = hash(source, limit)?;
    if let Some((_, survey)) = LAST_ACCEPTED_WORKBOOK.get().filter(|(last, _)| *last == hash) {
        return Ok(survey);
    }
    let (mut archive, _) = archive::read_index(source)?;
    let declared = archive.decompressed_size().unwrap_or(0);
    limit.check(u64::try_from(declared).unwrap_or(u64::MAX), MAX_EXPANSION_RATIO)?;
    let size = limit.size.unwrap_or(source.size());
    let allowed =
        size.saturating_mul(MAX_EXPANSION_RATIO).saturating_add(EXPANSION_ALLOWANCE_BYTES);
    let mut estimate = MemoryEstimate {
        allowed: allowed.min(limit.max_bytes.map_or(u64::MAX, |_| MAX_UPLOAD_MEMORY_BYTES)),
        ..MemoryEstimate::default()
    };
    // Relationships can give the workbook and its sheets any name, in any folder.
    estimate.targets.insert("workbook.xml".to_owned());
    estimate.add_parts(&mut archive, &BTreeSet::from([".rels".to_owned()]), limit)?;
    let relationships = estimate.targets.iter().map(|name| format!("{name}.rels")).collect();
    estimate.add_parts(&mut archive, &relationships, limit)?;
    let mut parts = std::mem::take(&mut estimate.targets);
    parts.extend(["sharedstrings.xml", "styles.xml", "theme1.xml"].map(str::to_owned));
    estimate.add_parts(&mut archive, &parts, limit)?;
    check_size(&mut archive, limit)?;
    LAST_ACCEPTED_WORKBOOK.set(Some((hash, estimate.survey)));
    Ok(estimate.survey)
}

fn hash(source: &SeekableSource, limit: &ExpansionLimit) -> io::Result<u64> {
    let mut hasher = HASH_KEYS.with(RandomState::build_hasher);
    (limit.size, limit.max_bytes).hash(&mut hasher);
    let mut file = BufReader::with_capacity(BUFFER_BYTES, source.clone_at(0));
    // calamine would first try to read anything else as an encrypted workbook.
    if !file.fill_buf()?.starts_with(ZIP_MAGIC[0]) {
        return Err(damaged_file(FILE_KIND, "unexpected content"));
    }
    while let bytes @ [_, ..] = file.fill_buf()? {
        let count = bytes.len();
        hasher.write(bytes);
        file.consume(count);
    }
    Ok(hasher.finish())
}

/// Inflates every part once, because the sizes that an archive declares may be wrong.
fn check_size(archive: &mut Archive, limit: &ExpansionLimit) -> io::Result<()> {
    const INFLATE_STEP_BYTES: u64 = 1 << 20;
    let mut total = 0;
    for index in 0..archive.len() {
        let mut part = archive.by_index(index).map_err(|e| damaged_file(FILE_KIND, e))?;
        loop {
            let count = io::copy(&mut (&mut part).take(INFLATE_STEP_BYTES), &mut io::sink())
                .map_err(|e| damaged_file(FILE_KIND, e))?;
            total += count;
            limit.check(total, MAX_EXPANSION_RATIO)?;
            if count < INFLATE_STEP_BYTES {
                break;
            }
        }
    }
    Ok(())
}

/// The last part of a path, without the differences in case and white space that calamine may
/// ignore.
fn file_name(path: &str) -> String {
    let name = path.rsplit(['/', '\\']).next().unwrap_or(path);
    name.to_ascii_lowercase().replace(char::is_whitespace, "")
}

fn too_large_error(what: impl std::fmt::Display) -> io::Error {
    invalid_file(format!("{what}; copy its values into a new workbook, or save it as CSV"))
}

#[derive(Default)]
struct MemoryEstimate {
    allowed: u64,
    memory: u64,
    /// The bytes of XML read so far.
    read: u64,
    styles: u64,
    sheets: u64,
    /// Each style gets a copy of its number format and its font's name, and each sheet a copy of
    /// its path.
    longest_format: u64,
    longest_font: u64,
    longest_path: u64,
    /// The file names of the workbook and its sheets.
    targets: BTreeSet<String>,
    survey: WorkbookFeatures,
}

impl MemoryEstimate {
    fn add_parts(
        &mut self,
        archive: &mut Archive,
        names: &BTreeSet<String>,
        limit: &ExpansionLimit,
    ) -> io::Result<()> {
        for index in 0..archive.len() {
            let part = archive.by_index(index).map_err(|e| damaged_file(FILE_KIND, e))?;
            let name = file_name(&String::from_utf8_lossy(part.name_raw()));
            if names.contains(&name) {
                self.add_part(&name, part, limit)?;
            }
        }
        Ok(())
    }

    fn add_part(&mut self, name: &str, part: impl Read, limit: &ExpansionLimit) -> io::Result<()> {
        const CHECK_EVERY_BYTES: u64 = 64 << 10;
        let mut xml = quick_xml::Reader::from_reader(BufReader::new(part).take(MAX_VALUE_BYTES));
        let mut buffer = Vec::new();
        let mut depth = 0_usize;
        let mut checked = 0;
        // The depth of the outermost element whose content is collected into one value.
        let mut value_depth = None;
        // Whether this part has shared strings or defined names, whose text calamine keeps in
        // memory.
        let mut keeps_text = false;

        loop {
            buffer.clear();
            if value_depth.is_none() {
                xml.get_mut().set_limit(MAX_VALUE_BYTES);
            }
            let before = xml.get_ref().limit();
            let event = xml.read_event_into(&mut buffer);
            let length = before - xml.get_ref().limit();
            if length == before {
                return Err(too_large_error("it has a cell or other value of more than 4 MiB"));
            }

            match &event {
                Ok(Event::Start(tag) | Event::Empty(tag)) => {
                    let local = tag.local_name().into_inner();
                    if depth == MAX_XML_DEPTH || tag.name().into_inner().len() > MAX_NAME_BYTES {
                        return Err(damaged_file(
                            FILE_KIND,
                            "an element is nested too deeply or its name is too long",
                        ));
                    }
                    self.add_element(name, local, tag, length)?;
                    if matches!(event, Ok(Event::Start(_))) {
                        keeps_text |= matches!(local, "si" | "definedName");
                        if matches!(local, "c" | "si" | "definedName") {
                            value_depth.get_or_insert(depth);
                        }
                        depth += 1;
                    }
                }
                Ok(Event::End(_)) => {
                    depth = depth.saturating_sub(1);
                    value_depth = value_depth.filter(|start| *start < depth);
                }
                Ok(Event::Eof) => return Ok(()),
                Ok(_) if keeps_text && value_depth.is_some() => self.memory += length,
                Ok(_) => {}
                // calamine continues past a mismatched end tag, so the rest of the part would go
                // unchecked. Other syntax errors stop calamine too, so they are left for it to
                // report.
                Err(
                    error @ (Error::Io(_)
                    | Error::IllFormed(IllFormedError::MismatchedEndTag { .. })),
                ) => {
                    return Err(damaged_file(FILE_KIND, error));
                }
                Err(_) => return Ok(()),
            }

            if self.memory > self.allowed {
                return Err(too_large_error(format_args!(
                    "its strings, styles, names and merged cells need more than {} MiB of memory",
                    self.allowed >> 20
                )));
            }

            self.read += length;
            if self.read >= checked + CHECK_EVERY_BYTES {
                checked = self.read;
                limit.check(self.read, MAX_EXPANSION_RATIO)?;
                Deadline::current().check()?;
            }
        }
    }

    fn add_element(
        &mut self,
        part: &str,
        name: &str,
        tag: &BytesStart<'_>,
        length: u64,
    ) -> io::Result<()> {
        self.memory += match name {
            "c" | "v" | "t" | "row" => return Ok(()),
            "si" => BYTES_PER_STRING,
            "f" => {
                self.survey.has_formulas = true;
                0
            }
            "calcPr" => {
                let flag = tag.try_get_attribute("fullCalcOnLoad").ok().flatten();
                self.survey.needs_recalculation |=
                    flag.is_some_and(|flag| matches!(&*flag.value, "1" | "true"));
                0
            }
            "mergeCell" => {
                self.survey.has_merged_cells = true;
                BYTES_PER_RANGE
            }
            "font" | "fill" | "border" | "definedName" => BYTES_PER_ITEM + length,
            "xf" => {
                self.styles += 1;
                BYTES_PER_STYLE + self.longest_format + self.longest_font
            }
            "numFmt" => {
                self.longest_format = self.longest_format.max(length);
                BYTES_PER_ITEM + length
            }
            "name" if part == "styles.xml" => {
                self.longest_font = self.longest_font.max(length);
                length
            }
            "sheet" if length > MAX_NAME_BYTES as u64 => {
                return Err(damaged_file(FILE_KIND, "the name of a sheet is too long"));
            }
            "sheet" => {
                self.sheets += 1;
                BYTES_PER_ITEM + 4 * length + 2 * self.longest_path
            }
            "Relationship" => {
                self.longest_path = self.longest_path.max(length);
                self.record_relationship_target(tag)?;
                BYTES_PER_ITEM + 3 * length
            }
            _ if part == "theme1.xml" => BYTES_PER_ITEM,
            _ => 0,
        };

        if self.styles > MAX_STYLES {
            return Err(too_large_error(format_args!("it has more than {MAX_STYLES} cell styles")));
        }
        if self.sheets > MAX_SHEETS {
            return Err(too_large_error(format_args!("it has more than {MAX_SHEETS} sheets")));
        }
        Ok(())
    }

    /// Notes where a relationship leads, if that is a workbook or a sheet of any kind.
    fn record_relationship_target(&mut self, tag: &BytesStart<'_>) -> io::Result<()> {
        let mut is_loaded = false;
        let mut names = Vec::new();
        for attribute in tag.attributes().with_checks(false) {
            let attribute = attribute.map_err(|e| damaged_file(FILE_KIND, e))?;
            let value: &str = &attribute.value;
            match attribute.key.local_name().into_inner() {
                "Type" => {
                    is_loaded |= value.ends_with("sheet") || value.ends_with("/officeDocument")
                }
                "Target" => {
                    names.push(file_name(value));
                    names.extend(quick_xml::escape::unescape(value).map(|path| file_name(&path)));
                }
                _ => {}
            }
        }
        if is_loaded {
            self.targets.extend(names);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
