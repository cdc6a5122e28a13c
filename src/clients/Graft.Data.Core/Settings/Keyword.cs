using System.Globalization;
using Graft.Network;

namespace Graft.Data;

/// <summary>A connection string keyword.</summary>
/// <param name="Name">The canonical name.</param>
/// <param name="Description">What the keyword does, for the reference page.</param>
/// <param name="Expected">A description of the valid values.</param>
/// <param name="Read">Parses a value. Returns null for an invalid value.</param>
/// <param name="Others">The aliases.</param>
internal sealed record Keyword(
    string Name,
    string Description,
    string Expected,
    Func<string, object?> Read,
    params string[] Others
)
{
    internal const int DefaultPort = 8080;

    internal static readonly Keyword Host = new(
        "Host",
        "The nodes to try first. The client discovers the others",
        "addresses such as node1:8080,node2:8080",
        static text => ReadHosts(text, DefaultPort),
        "Server",
        "Hosts",
        "Servers"
    );

    internal static readonly Keyword Database = new(
        "Database",
        "The database to use. An empty name is an error",
        GroupNames.Syntax,
        static text => GroupNames.IsValid(text) ? text : null,
        "Initial Catalog"
    );

    internal static readonly Keyword Username = new(
        "Username",
        "The user to authenticate as",
        "a user name",
        ReadText,
        "User Name",
        "User ID",
        "User",
        "UID"
    );

    internal static readonly Keyword Password = new("Password", "The user's password", "a password", ReadText, "PWD");

    internal static readonly Keyword Token = new(
        "Token",
        "Authenticates without a user name and password",
        "a token, as printed by 'graft token create'",
        ReadText
    );

    internal static readonly Keyword Consistency = new(
        "Consistency",
        "The consistency level of reads outside transactions",
        string.Join(", ", Enum.GetNames<GraftConsistency>()),
        static text =>
            Enum.TryParse(text, ignoreCase: true, out GraftConsistency level) && Enum.IsDefined(level) ? level : null
    );

    internal static readonly Keyword MaxStaleness = new(
        "Max Staleness",
        "How far a Bounded read may lag behind the leader",
        "a number of seconds, such as 5 or 0.5",
        ReadSeconds,
        "MaxStaleness"
    );

    internal static readonly Keyword ForeignKeys = new(
        "Foreign Keys",
        "Enforces foreign keys. If omitted, the cluster's setting applies",
        "True or False",
        ReadSwitch,
        "ForeignKeys"
    );

    internal static readonly Keyword DefaultTimeout = new(
        "Default Timeout",
        "The timeout of commands that set none",
        "a whole number of seconds, or 0 for no limit",
        ReadCount,
        "Command Timeout",
        "DefaultTimeout",
        "CommandTimeout"
    );

    internal static readonly Keyword ConnectTimeout = new(
        "Connect Timeout",
        "How long opening a connection waits for a node",
        "a positive whole number of seconds",
        ReadCount,
        "Timeout",
        "Connection Timeout",
        "ConnectTimeout"
    );

    internal static readonly Keyword Pooling = new(
        "Pooling",
        "Shares sockets between connections",
        "True or False",
        ReadSwitch
    );

    internal static readonly Keyword Tls = new(
        "TLS",
        "Encrypts connections. Implied by a certificate authority or client certificate",
        "True or False",
        ReadSwitch,
        "SSL",
        "Encrypt"
    );

    internal static readonly Keyword Authority = new(
        "Certificate Authority",
        "The authorities to trust instead of the system's",
        "the path of a PEM file",
        ReadText,
        "Root Certificate",
        "CertificateAuthority"
    );

    internal static readonly Keyword Certificate = new(
        "Client Certificate",
        "The certificate for nodes that require one",
        "the path of a PEM or PFX file",
        ReadText,
        "SSL Certificate",
        "ClientCertificate"
    );

    internal static readonly Keyword Key = new(
        "Client Key",
        "The client certificate's key, if it is in a separate file",
        "the path of a PEM file",
        ReadText,
        "SSL Key",
        "ClientKey"
    );

    internal static readonly Keyword Port = new(
        "Port",
        "The port of hosts that specify none",
        "a number from 1 to 65535",
        static text => ReadCount(text) is int port and > 0 and <= ushort.MaxValue ? port : null
    );

    internal static readonly Keyword ApplicationName = new(
        "Application Name",
        "Identifies the application in the cluster's activity list",
        "a name",
        ReadText,
        "ApplicationName"
    );

    internal static readonly Keyword Enlist = new(
        "Enlist",
        "Takes part in the current TransactionScope",
        "True or False",
        ReadSwitch
    );

    /// <summary>All keywords, in connection string order.</summary>
    internal static IReadOnlyList<Keyword> All { get; } =
    [
        Host,
        Username,
        Password,
        Token,
        Consistency,
        MaxStaleness,
        ForeignKeys,
        DefaultTimeout,
        ConnectTimeout,
        Tls,
        Authority,
        Certificate,
        Key,
        Pooling,
        Port,
        ApplicationName,
        Enlist,
        Database,
    ];

    private static readonly Dictionary<string, Keyword> ByName = All.SelectMany(static keyword =>
            keyword.Others.Append(keyword.Name).Select(name => (name, keyword))
        )
        .ToDictionary(static pair => pair.name, static pair => pair.keyword, StringComparer.OrdinalIgnoreCase);

    /// <summary>Finds a keyword by its name or an alias.</summary>
    internal static Keyword? Find(string name) => ByName.GetValueOrDefault(name);

#pragma warning disable CA1859 // These methods must all match the Read delegate.
    private static string? ReadText(string text) => text.Length > 0 ? text : null;

    private static object? ReadSwitch(string text) =>
        text.ToUpperInvariant() switch
        {
            "TRUE" or "YES" or "ON" or "1" => true,
            "FALSE" or "NO" or "OFF" or "0" => false,
            _ => null,
        };

    private static object? ReadCount(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int count) ? count : null;

    private static object? ReadSeconds(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
        && seconds <= TimeSpan.MaxValue.TotalSeconds / 2
            ? TimeSpan.FromSeconds(seconds)
            : null;
#pragma warning restore CA1859

    /// <summary>Parses addresses, and adds a port to those without one. Returns null for an invalid list.</summary>
    internal static List<NodeAddress>? ReadHosts(string text, int port)
    {
        var hosts = new List<NodeAddress>();
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            bool hasPort = part.LastIndexOf(':') > part.LastIndexOf(']');
            string full = hasPort ? part : string.Create(CultureInfo.InvariantCulture, $"{part}:{port}");
            if (!NodeAddress.TryParse(full, out NodeAddress address, out _) || address.Port == 0)
            {
                return null;
            }

            hosts.Add(address);
        }

        return hosts.Count > 0 ? hosts : null;
    }
}
