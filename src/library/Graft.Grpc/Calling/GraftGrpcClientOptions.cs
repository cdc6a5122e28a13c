using Graft.Consensus;
using Grpc.Net.Client;

namespace Graft.Grpc;

/// <summary>The node addresses and timeouts of a <see cref="GraftGrpcClient"/>.</summary>
public sealed class GraftGrpcClientOptions
{
    /// <summary>
    /// The addresses at which nodes serve gRPC, such as <c>https://node1:5001</c>. At least one is required. List all
    /// nodes so that the client can fail over to any reachable one.
    /// </summary>
    public IList<Uri> Addresses { get; } = [];

    /// <summary>The group to call. Needed only if the nodes serve several groups.</summary>
    public GroupId Group { get; set; } = GraftNode.DefaultGroup;

    /// <summary>
    /// The name of a Graft server's database, or null for the default one. The client resolves the name once, and
    /// never calls a later database of the same name.
    /// </summary>
    public string? Database { get; set; }

    /// <summary>The timeout for calls that do not specify one. Must be positive and at most one day.</summary>
    public TimeSpan DefaultTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long to wait for one node before trying another. Must be positive and at most one day. A read waits for half
    /// of its remaining timeout if that is longer, and keeps running while the next node is tried.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the cluster keeps this client's session after the last write. Unknown outcomes can be resolved until
    /// then. Must be at least one second.
    /// </summary>
    public TimeSpan SessionLifetime { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Configures the gRPC channel to each node, for example with credentials, certificates or a custom
    /// <c>HttpHandler</c>.
    /// </summary>
    public Action<GrpcChannelOptions>? ConfigureChannel { get; set; }

    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    internal void Validate()
    {
        Check(Addresses.Count > 0, nameof(Addresses), "contain at least one address, such as https://node1:5001");
        Check(
            Addresses.All(static address => address.IsAbsoluteUri && address.Scheme is "http" or "https"),
            nameof(Addresses),
            "contain only URLs that start with http:// or https://"
        );
        Check(!Addresses.Any(SelectsDatabase), nameof(Addresses), "not select a database; set Database instead");
        Check(Database is null || GroupNames.IsValid(Database), nameof(Database), $"be {GroupNames.Syntax}");
        Check(Database is null || Group == GraftNode.DefaultGroup, nameof(Database), "be null if Group is set");
        Check(IsTime(DefaultTimeout), nameof(DefaultTimeout), "be positive and at most one day");
        Check(IsTime(AttemptTimeout), nameof(AttemptTimeout), "be positive and at most one day");
        Check(SessionLifetime >= TimeSpan.FromSeconds(1), nameof(SessionLifetime), "be at least one second");
    }

    /// <summary>
    /// Returns a shallow copy. The address list is shared, and is read only when a client is created.
    /// </summary>
    internal GraftGrpcClientOptions Copy() => (GraftGrpcClientOptions)MemberwiseClone();

    // A channel discards the path and the query, so the calls would reach the default database.
    private static bool SelectsDatabase(Uri address) =>
        address.AbsolutePath.StartsWith("/dev/", StringComparison.Ordinal)
        || address.Query.Contains("database", StringComparison.Ordinal);

    private static bool IsTime(TimeSpan time) => time > TimeSpan.Zero && time <= TimeSpan.FromDays(1);

    private static void Check(bool holds, string name, string requirement)
    {
        if (!holds)
        {
            throw new ArgumentException($"{name} must {requirement}.", name);
        }
    }
}
