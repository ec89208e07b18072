//! The cost of an email, from its template to its MIME encoding.

use sojourn_email::template::{Layout, Library, Recipient, Source, Template, blank_execution};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::{Budget, Syntax};
use std::sync::Arc;
use std::time::Instant;

const LAYOUT: &str = r##"<mjml>
<mj-head><mj-attributes><mj-text color="#123456" /></mj-attributes></mj-head>
<mj-body>
  {% assign who = "Shop" %}
  <mj-wrapper>{{ content }}</mj-wrapper>
  <mj-section><mj-column><mj-text>{{ who }}</mj-text></mj-column></mj-section>
</mj-body></mjml>"##;

fn read_template(text: &str) -> Arc<Template> {
    match Source::read(text, Syntax::Liquid) {
        Ok(Source::Template(template)) => template,
        other => panic!("{other:?}"),
    }
}

fn read_layout() -> Arc<Layout> {
    match Source::read(LAYOUT, Syntax::Liquid) {
        Ok(Source::Layout(layout)) => layout,
        other => panic!("{other:?}"),
    }
}

#[test]
#[ignore = "slow"]
fn rendering_mjml_costs_at_most_50_percent_more_than_the_same_html() {
    let customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let execution = blank_execution(&customer, Time(0));
    let base = EvalSettings::default();
    let to = Recipient::new(&customer, &execution, &base, Time(0));

    let blocks = "<mj-text>Dear NAME</mj-text><mj-button href='https://a.test/NAME'>Go</mj-button>";
    let mjml = format!(
        "Layout: brand\nSubject: Hi\n\n<mjml>\n<mj-head></mj-head>\n<mj-body><mj-section><mj-column>\n{}\n</mj-column></mj-section></mj-body></mjml>",
        blocks.repeat(10)
    );
    let layout = read_layout();
    let unfilled = read_template(&mjml);
    let language = Library::default().language("", &unfilled, &to);
    let rendered = unfilled.fill(Some(&layout), &language, &to, &Budget::default());
    let same_html = format!("Subject: Hi\n\n{}", rendered.expect("content").html.expect("HTML"));
    let [mjml, same_html] =
        [mjml, same_html].map(|text| read_template(&text.replace("NAME", "{{ customer.id }}")));

    let seconds = |template: &Template, layout: Option<&Layout>| {
        let start = Instant::now();
        super::encode_sample(template, layout, &to).expect("a message");
        start.elapsed().as_secs_f64()
    };

    // The median of alternating runs does not depend on the machine's load.
    let ratios = (0..101).map(|_| seconds(&mjml, Some(&*layout)) / seconds(&same_html, None));
    let mut ratios = Vec::from_iter(ratios);
    ratios.sort_by(f64::total_cmp);
    let median = ratios[ratios.len() / 2];
    eprintln!("MJML takes {median:.2} times as long as HTML");
    assert!(median <= 1.5);
}
