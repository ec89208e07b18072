/** The application's title, followed by the connection's name unless that is the default. */
export const connectionTitle = (name: string, application: { name: string; title: string }) =>
  name === application.name ? application.title : `${application.title} (${name})`;
