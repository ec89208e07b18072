import { Link } from "../routing";
import { MutedText } from "./text";

/** Follows a form that has to ask for the purchase, because no signal type means one. */
export const MeaningHint = () => (
  <p>
    <MutedText>
      To choose only once, and to count each order once,{" "}
      <Link to={{ page: "catalogue" }}>give the signal a meaning</Link>.
    </MutedText>
  </p>
);
