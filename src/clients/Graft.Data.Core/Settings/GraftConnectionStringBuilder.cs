using System.Collections;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Builds and parses connection strings, such as <c>Host=node1:8080,node2:8080,node3:8080;Username=ada;Password=…</c>.
/// </summary>
/// <remarks>
/// An unknown keyword or invalid value causes an <see cref="ArgumentException"/> whose message describes the valid
/// keywords or values.
/// </remarks>
#pragma warning disable CA1010 // Like every DbConnectionStringBuilder, it has untyped values.
public sealed class GraftConnectionStringBuilder : DbConnectionStringBuilder
#pragma warning restore CA1010
{
    // An application that lacks its tenant's name must not reach the default database.
    private const string EmptyDatabase =
        "The database name in the connection string is empty. Specify a name, or omit the keyword 'Database' to use "
        + "the default database.";

    private bool _isParsing;

    /// <summary>Creates an empty builder.</summary>
    public GraftConnectionStringBuilder() { }

    /// <summary>Creates a builder from a connection string.</summary>
    /// <param name="connectionString">The connection string.</param>
    /// <exception cref="ArgumentException">The string contains an unknown keyword or an invalid value.</exception>
    public GraftConnectionStringBuilder(string? connectionString) => ConnectionString = connectionString;

    /// <summary>Gets or sets the connection string.</summary>
    /// <exception cref="ArgumentException">The string contains an unknown keyword or an invalid value.</exception>
    [AllowNull]
    public new string ConnectionString
    {
        get => base.ConnectionString;
        set
        {
            // The base class reports "Database=" as a call to Remove, and its setter isn't virtual.
            _isParsing = true;
            try
            {
                base.ConnectionString = value;
            }
            finally
            {
                _isParsing = false;
            }
        }
    }

    /// <summary>
    /// Gets or sets the comma-separated node addresses. One reachable node is enough, because the client discovers the
    /// others automatically.
    /// </summary>
    [AllowNull]
    public string Host
    {
        get => Text(Keyword.Host) ?? "";
        set => Set(Keyword.Host, value);
    }

    /// <summary>Gets or sets the port for addresses in <see cref="Host"/> without one. The default is 8080.</summary>
    public int Port
    {
        get => Value(Keyword.Port) as int? ?? Keyword.DefaultPort;
        set => Set(Keyword.Port, value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Gets or sets the name of the database. The default is <c>default</c>, which null restores.</summary>
    /// <exception cref="ArgumentException">The name is empty or invalid.</exception>
    [AllowNull]
    public string Database
    {
        get => Text(Keyword.Database) ?? DatabaseNames.Default;
        set => Set(Keyword.Database, value);
    }

    /// <summary>Gets or sets the name that the cluster's activity list shows, up to its 64th character.</summary>
    [AllowNull]
    public string ApplicationName
    {
        get => Text(Keyword.ApplicationName) ?? "";
        set => Set(Keyword.ApplicationName, value);
    }

    /// <summary>
    /// Gets or sets whether opening a connection enlists it in the current <c>TransactionScope</c>. The default is
    /// true.
    /// </summary>
    public bool Enlist
    {
        get => Value(Keyword.Enlist) as bool? ?? true;
        set => Set(Keyword.Enlist, value.ToString());
    }

    /// <summary>Gets or sets the user name, or empty for none.</summary>
    [AllowNull]
    public string Username
    {
        get => Text(Keyword.Username) ?? "";
        set => Set(Keyword.Username, value);
    }

    /// <summary>Gets or sets the user's password.</summary>
    [AllowNull]
    public string Password
    {
        get => Text(Keyword.Password) ?? "";
        set => Set(Keyword.Password, value);
    }

    /// <summary>Gets or sets a token to use instead of a user name and password.</summary>
    [AllowNull]
    public string Token
    {
        get => Text(Keyword.Token) ?? "";
        set => Set(Keyword.Token, value);
    }

    /// <summary>
    /// Gets or sets the consistency level of reads outside transactions. The default is linearizable.
    /// </summary>
    public GraftConsistency Consistency
    {
        get => Value(Keyword.Consistency) as GraftConsistency? ?? GraftConsistency.Linearizable;
        set => Set(Keyword.Consistency, value.ToString());
    }

    /// <summary>Gets or sets the maximum staleness of bounded reads. The default is 5 seconds.</summary>
    public TimeSpan MaxStaleness
    {
        get => Value(Keyword.MaxStaleness) as TimeSpan? ?? TimeSpan.FromSeconds(5);
        set => Set(Keyword.MaxStaleness, value.TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture));
    }

    /// <summary>Gets or sets whether foreign keys are enforced. If null, the cluster's default applies.</summary>
    public bool? ForeignKeys
    {
        get => Value(Keyword.ForeignKeys) as bool?;
        set => Set(Keyword.ForeignKeys, value?.ToString());
    }

    /// <summary>
    /// Gets or sets the timeout in seconds for commands that do not set their own, or 0 for no limit. The default is
    /// 30.
    /// </summary>
    public int DefaultTimeout
    {
        get => Value(Keyword.DefaultTimeout) as int? ?? 30;
        set => Set(Keyword.DefaultTimeout, value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>
    /// Gets or sets how many seconds opening a connection waits for a node to respond. The default is 15.
    /// </summary>
    public int ConnectTimeout
    {
        get => Value(Keyword.ConnectTimeout) as int? ?? 15;
        set => Set(Keyword.ConnectTimeout, value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>
    /// Gets or sets whether connections share sockets. The default is true. If false, each connection opens and closes
    /// its own.
    /// </summary>
    public bool Pooling
    {
        get => Value(Keyword.Pooling) as bool? ?? true;
        set => Set(Keyword.Pooling, value.ToString());
    }

    /// <summary>
    /// Gets or sets whether TLS is used. The default is true if a certificate authority or client certificate is
    /// specified.
    /// </summary>
    public bool Tls
    {
        get =>
            Value(Keyword.Tls) as bool?
            ?? (Text(Keyword.Authority) is not null || Text(Keyword.Certificate) is not null);
        set => Set(Keyword.Tls, value.ToString());
    }

    /// <summary>
    /// Gets or sets the path of a PEM file with the certificate authorities trusted to sign the nodes' certificates.
    /// Empty to use the system's trust store.
    /// </summary>
    [AllowNull]
    public string CertificateAuthority
    {
        get => Text(Keyword.Authority) ?? "";
        set => Set(Keyword.Authority, value);
    }

    /// <summary>
    /// Gets or sets the path of a PEM or PFX file with this application's client certificate, or empty for none.
    /// </summary>
    [AllowNull]
    public string ClientCertificate
    {
        get => Text(Keyword.Certificate) ?? "";
        set => Set(Keyword.Certificate, value);
    }

    /// <summary>
    /// Gets or sets the path of the client certificate's private key, if the key is in a separate file.
    /// </summary>
    [AllowNull]
    public string ClientKey
    {
        get => Text(Keyword.Key) ?? "";
        set => Set(Keyword.Key, value);
    }

    /// <summary>Gets all keywords, including those that are not set.</summary>
    public override ICollection Keys => Keyword.All.Select(static keyword => keyword.Name).ToArray();

    /// <summary>Gets the values of <see cref="Keys"/>, as the indexer returns them.</summary>
    public override ICollection Values => Keyword.All.Select(keyword => this[keyword.Name]).ToArray();

    /// <summary>
    /// Gets or sets a keyword's value as a string. If the keyword is not set, the value is empty, except that of
    /// <see cref="Database"/>.
    /// </summary>
    /// <param name="keyword">The keyword or any of its aliases.</param>
    /// <exception cref="ArgumentException">The keyword is unknown or the value is invalid.</exception>
    [AllowNull]
    public override object this[string keyword]
    {
        get => Known(keyword) is var known && known == Keyword.Database ? Database : Text(known) ?? "";
        set => Set(Known(keyword), value is null ? null : System.Convert.ToString(value, CultureInfo.InvariantCulture));
    }

    /// <summary>Whether a database other than the default one is selected.</summary>
    internal bool IsNamed => !GroupNames.IsDefault(Database);

    /// <summary>The parsed node addresses.</summary>
    internal IReadOnlyList<NodeAddress> Addresses => Keyword.ReadHosts(Host, Port) ?? [];

    /// <inheritdoc/>
    public override bool ContainsKey(string keyword) => Keyword.Find(keyword) is not null;

    /// <inheritdoc/>
    public override bool Remove(string keyword) =>
        Keyword.Find(keyword) is { } known
        && (
            _isParsing && known == Keyword.Database
                ? throw new ArgumentException(EmptyDatabase, nameof(keyword))
                : base.Remove(known.Name)
        );

    /// <inheritdoc/>
    public override bool ShouldSerialize(string keyword) =>
        Keyword.Find(keyword) is { } known && base.ShouldSerialize(known.Name);

    /// <inheritdoc/>
    public override bool TryGetValue(string keyword, [NotNullWhen(true)] out object? value)
    {
        value = Keyword.Find(keyword) is { } known ? Text(known) : null;
        return value is not null;
    }

    private static Keyword Known(string keyword) =>
        Keyword.Find(keyword)
        ?? throw new ArgumentException(
            IsOfSqlite(keyword)
                ? $"Connection string keyword '{keyword}' is specific to Microsoft.Data.Sqlite and is not "
                    + "supported. Specify the cluster's nodes instead: Host=node1:8080,node2:8080."
                : $"Connection string keyword '{keyword}' is not supported. Supported keywords: "
                    + $"{string.Join(", ", Keyword.All.Select(static each => each.Name))}.",
            nameof(keyword)
        );

    private static bool IsOfSqlite(string keyword) =>
        keyword.Replace(" ", "", StringComparison.Ordinal).ToUpperInvariant()
            is "DATASOURCE"
                or "FILENAME"
                or "MODE"
                or "CACHE"
                or "RECURSIVETRIGGERS"
                or "VFS";

    private string? Text(Keyword keyword) => base.TryGetValue(keyword.Name, out object? text) ? (string)text : null;

    private object? Value(Keyword keyword) => Text(keyword) is { } text ? keyword.Read(text) : null;

    private void Set(Keyword keyword, string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            if (text is not null && keyword == Keyword.Database)
            {
                throw new ArgumentException(EmptyDatabase, nameof(text));
            }

            base.Remove(keyword.Name);
        }
        else if (keyword.Read(text) is null)
        {
            string shown = keyword == Keyword.Password || keyword == Keyword.Token ? "" : $" '{text}'";
            throw new ArgumentException(
                $"Invalid value{shown} for connection string keyword '{keyword.Name}'. Expected: "
                    + $"{keyword.Expected}.",
                nameof(text)
            );
        }
        else
        {
            base[keyword.Name] = text;
        }
    }
}
