// Creates or updates customers from a contact list, without starting a journey.
import { useState } from "react";
import type { WorkspaceRoute } from "../../../routing";
import { CliEquivalent, Button, Page, Panel, MutedText } from "../../../components";
import { shellQuote } from "../../../format/shell";
import { ListPurpose } from "../../../api/audiences/audiences";
import style from "./lists.module.css";
import { ImportRun } from "./import-run";
import { FileField, ParsedFileView, useParsedFile } from "./reading";

export default function ImportPage({ place }: { place: Extract<WorkspaceRoute, { page: "customer-import" }> }) {
  const reading = useParsedFile(place.workspace, ListPurpose.IMPORT);
  const [reviewing, setReviewing] = useState(false);
  return (
    <Page title="Import customers" named="Import customers" beside="Add or update people without starting a journey">
      {/* Hidden rather than removed, so that the file input keeps its file. */}
      <div className={style.form} hidden={reviewing}>
        <Panel title="File">
          <div className={style.stack}>
            <FileField label="Contact list" reading={reading} />
            {!reading.file && (
              <MutedText>
                Upload exports from Mailchimp, HubSpot, Shopify and Customer.io as they are. For a larger file, use the
                command below.
              </MutedText>
            )}
          </div>
        </Panel>
        <ParsedFileView reading={reading} consentHint="Opt-outs are recorded, and no one is resubscribed" />
        {reading.file && (
          <div className={style.buttons}>
            <Button look="primary" disabled={!reading.isReady} onClick={() => setReviewing(true)}>
              Review
            </Button>
            <MutedText>
              {reading.idQuestions.length > 0
                ? "First choose the ID columns under Connected applications."
                : "Nothing changes until you confirm."}
            </MutedText>
          </div>
        )}
        <CliEquivalent>{`sojourn customer import ${shellQuote(reading.upload?.name ?? "contacts.csv")}${reading.flags}`}</CliEquivalent>
      </div>
      {reviewing && (
        <ImportRun
          file={reading.request}
          lacksConsentColumn={reading.file?.lacksConsentColumn ?? false}
          back={() => setReviewing(false)}
        />
      )}
    </Page>
  );
}
