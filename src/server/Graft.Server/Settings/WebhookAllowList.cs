using System.Globalization;

namespace Graft.Server;

/// <summary>Matches URLs against <see cref="ServerOptions.WebhookHosts"/>.</summary>
internal static class WebhookAllowList
{
    /// <summary>Returns whether an entry has the form <c>HOST</c> or <c>HOST:PORT</c>.</summary>
    internal static bool IsValid(string entry) => Parse(entry) is not null;

    internal static bool Allows(IEnumerable<string> entries, Uri url) =>
        entries.Any(entry =>
            Parse(entry) is var (host, port)
            && host.Equals(url.IdnHost, StringComparison.OrdinalIgnoreCase)
            && (port ?? url.Port) == url.Port
        );

    // Uri normalizes the entry's host in the same way as the host that is called.
    private static (string Host, int? Port)? Parse(string entry)
    {
        int colon = entry.LastIndexOf(':');
        bool hasPort = colon > entry.LastIndexOf(']');
        ushort port = 0;
        string host = hasPort ? entry[..colon] : entry;
        return
            (
                !hasPort
                || ushort.TryParse(entry.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
            )
            && (!hasPort || port > 0)
            && Uri.CheckHostName(host) != UriHostNameType.Unknown
            && Uri.TryCreate($"http://{host}/", UriKind.Absolute, out Uri? url)
            ? (url.IdnHost, hasPort ? port : null)
            : null;
    }
}
