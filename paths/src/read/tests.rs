//! Tests which events and errors result from valid and malformed logs.

mod ocel;

use super::{Error, Event, Value, Xes, key};

/// Formats each event with its case in brackets, followed by any error that stopped the reader.
fn read_all(log: &str) -> Vec<String> {
    let mut reader = Xes::new(log.as_bytes());
    let mut found = Vec::new();
    loop {
        match reader.next_event() {
            Ok(Some(event)) => found.push(format_event(&event)),
            Ok(None) => return found,
            Err(e) => {
                found.push(e.to_string());
                return found;
            }
        }
    }
}

fn format_event(event: &Event) -> String {
    let value = |value: &Value| {
        let json = value.json();
        json.map_or_else(str::to_owned, |json| json.unwrap_or("-".to_owned()))
    };
    let case = event.case.as_deref();
    let name = case.map_or("none".to_owned(), |case| case.name.text.clone());
    let of_case = case.map_or(&[][..], |case| &case.attributes);
    let mut text = format!("{} [{name}]", event.line);
    for (mark, attributes) in [("case:", of_case), ("", &event.attributes)] {
        for attribute in attributes {
            text += &format!(" {mark}{}={}", attribute.key, value(&attribute.value));
        }
    }
    text
}

const LOG: &str = r#"<?xml version="1.0" encoding="UTF-8" ?>
<!-- <trace> is a part of this -->
<x:log xes.version="1.0" xmlns:x="http://www.xes-standard.org/">
  <x:extension name="Concept" prefix="concept" uri="http://www.xes-standard.org/concept.xesext"/>
  <x:global scope="trace"><x:string key="concept:name" value="UNKNOWN"/></x:global>
  <x:global scope="event"><x:string key="concept:name" value="UNKNOWN"/></x:global>
  <x:classifier name="A" keys="concept:name"/>
  <x:float key="mean" value="1"><x:float key="event" value="2"><x:int key="trace" value="3"/></x:float></x:float>
  <x:trace>
    <x:string key="concept:name" value="17&apos;3 &lt;&#233;&gt;"><x:string key="concept:name" value="inner"/></x:string>
    <x:int key="amount" value="20000"/>
    <x:list key="all"><x:values><x:string key="a" value="b"/></x:values></x:list>
    <x:event>
      <x:string key="concept:name" value="A &amp; B"><x:string key="concept:name" value="inner"/></x:string>
      <x:date key='time:timestamp' value='2011-10-01T00:38:44.546+02:00'/><![CDATA[<event>]]>
      <x:container key="c"><x:event><x:string key="concept:name" value="inner"/></x:event></x:container>
      <x:int key="n" value=" +07 "></x:int>
      <x:int key="long" value="18446744073709551616"/>
      <x:float key="f" value="2.5E3"/><x:float key="nan" value="NaN"/><x:float key="inf" value="INF"/>
      <x:boolean key="b" value="1"/><x:boolean key="t" value="True"/>
      <x:id key="id" value="a-b"/><x:string key="empty" value=""/><x:string key="none"/>
      <x:int key="wrong" value="1.5"/>
    </x:event>
    <x:event/>
  </x:trace>
  <x:trace/>
  <x:event><x:string key="concept:name" value="alone"/></x:event>
</x:log>
"#;

#[test]
fn events_have_their_own_attributes_and_those_of_their_trace() {
    let found = read_all(LOG);
    let first = "13 [17'3 <é>] case:amount=20000 concept:name=\"A & B\" time:timestamp=\"2011-10-01T00:38:44.546+02:00\" n=7 \
                 long=\"18446744073709551616\" f=2500.0 nan=- inf=\"INF\" b=true t=true id=\"a-b\" empty=- none=- \
                 wrong=is not a whole number";
    assert_eq!(
        found,
        [first, "24 [17'3 <é>] case:amount=20000", "27 [none] concept:name=\"alone\"",]
    );
    for ends in ["\r\n", ""] {
        let again = read_all(&LOG.replace('\n', ends));
        let text = |row: &String| row.split_once(' ').map(|(_, text)| text.to_owned());
        assert!(again.iter().map(text).eq(found.iter().map(text)), "{again:?}");
    }
}

#[test]
fn each_unnamed_trace_gets_a_distinct_case_name_that_is_stable_across_exports() {
    let trace = |name: &str, activity: &str| {
        format!(
            "<trace>{name}<event><string key=\"concept:name\" value=\"{activity}\"/></event><event/></trace>"
        )
    };

    let names = |traces: &[String]| {
        let log = format!("<log>{}</log>", traces.concat());
        let mut reader = Xes::new(log.as_bytes());
        let mut names = Vec::new();
        while let Some(event) = reader.next_event().expect("it is XES") {
            let name = event.get(key::CASE).expect("each has a case");
            names.push(name.text.clone());
        }
        assert!(names.chunks(2).all(|two| two[0] == two[1]), "{names:?}");
        names.dedup();
        names
    };

    let empty = "<string key=\"concept:name\" value=\" \"/>";
    let traces = [trace("", "A"), trace("", "B"), trace("", "A"), trace(empty, "A")];
    let found = names(&traces);
    assert_eq!(found.len(), 4, "{found:?}");
    assert!(found.iter().all(|name| name.starts_with("unnamed-")));

    // The same traces get the same names in another export.
    assert_eq!(names(&traces[1..])[..2], [found[1].clone(), found[0].clone()]);

    let same = "<string key=\"concept:name\" value=\"7\"/>";
    assert_eq!(names(&[trace(same, "A"), trace(same, "B")]), ["7"]);
}

#[test]
fn invalid_or_truncated_xes_is_rejected_with_a_line_number() {
    let deep = format!("<log>\n{}", "<string key=\"a\" value=\"\">".repeat(300));
    let long = format!("<log>\n<trace>\n<!-- {}", "long ".repeat(4 << 20));
    let full = format!(
        "<log><trace>\n<event>{}",
        format!("<string key=\"a\" value=\"{}\"/>", "b".repeat(1 << 20)).repeat(17)
    );

    let cases = [
        ("", "line 1: the file is empty, expected an event log in XES"),
        ("\n<!-- x -->", "line 2: the file is empty, expected an event log in XES"),
        (
            "\ncase,activity\n1,A & B\n",
            "line 2: not a valid XES file: it starts with \"case,activity\", expected <log>",
        ),
        ("\n<html><body/></html>", "line 2: not a valid XES file: found <html>, expected <log>"),
        ("<log><object-types/></log>", "line 1: expected an XES file but found OCEL"),
        ("<log>\n<trace>\n<event>", "line 3: the file ends inside an element; is it complete?"),
        (
            "<log>\n<trace>\n<string key=\"a",
            "line 3: the file ends inside an element; is it complete?",
        ),
        ("<log>\n</trace>", "line 2: </trace> closes an element that is not open, expected </log>"),
        ("<log/>\n</log>", "line 2: </log> closes an element that is not open"),
        ("<log><trace>\n<string value=\"a\"/>", "line 2: <string> has no key"),
        (
            "<log><trace>\n<int key=\"a&b\"/>",
            "line 2: <int> cannot be read: \"a&b\": at 1..3: entity or character reference not closed",
        ),
        ("<log>\n&x;</log>", "line 2: unknown entity &x;"),
        (
            "<log>\nA & B</log>",
            "line 2: found an & that does not start an entity; write it as &amp;",
        ),
        (
            "<log><trace>\n<event/>\n<string key=\"concept:name\" value=\"1\"/></trace></log>",
            "line 3: the trace attribute \"concept:name\" comes after the trace's events, but must come before them",
        ),
        (&deep, "line 2: elements are nested more than 256 deep"),
        (&long, "line 3: cannot continue reading: found no element in 16 MiB"),
        (&full, "line 2: its attributes exceed 16 MiB"),
    ];
    for (log, expected) in cases {
        let found = read_all(log).pop().unwrap_or_default();
        let log: String = log.chars().take(80).collect();
        assert!(found.starts_with(expected), "{log}\n{found}\n{expected}");
    }

    let mut reader = Xes::new(&b"<log>\n<trace>\xff</trace></log>"[..]);
    let error = Error::new(2, "the text is not utf-8");
    assert_eq!(reader.next_event(), Err(error));
}
