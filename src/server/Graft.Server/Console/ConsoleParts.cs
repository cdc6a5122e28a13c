namespace Graft.Server;

/// <summary>The console's dependencies that are created at server startup, before the node.</summary>
/// <param name="Page">The static files, or null if the console is off.</param>
/// <param name="Pages">Cookie authentication for browsers, or null if the console is off.</param>
/// <param name="Timeline">This node's event history.</param>
internal sealed record ConsoleParts(ConsolePage? Page, CookieAuthentication? Pages, Timeline Timeline);
