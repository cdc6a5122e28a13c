using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>Options for a <c>GraftClient</c>: the cluster to connect to, timeouts and retries.</summary>
public sealed record ClientOptions
{
    /// <summary>
    /// Gets the seed addresses. At least one is required. The client discovers the other nodes through them.
    /// </summary>
    public required ImmutableArray<NodeAddress> Seeds { get; init; }

    /// <summary>
    /// Gets the ID of the cluster to connect to. If zero, the client binds to the first cluster that responds.
    /// </summary>
    public ClusterId Cluster { get; init; }

    /// <summary>Gets the group to call. Only needed if the nodes host several groups.</summary>
    public GroupId Group { get; init; } = new(1);

    /// <summary>
    /// Gets the name of the database to call, or null for the default one. The client resolves the name once. After the
    /// database is dropped, calls fail with <see cref="RejectReason.NoSuchGroup"/>, even if the name is reused.
    /// </summary>
    public string? Database { get; init; }

    /// <summary>Gets the credential to authenticate with, or null for none.</summary>
    public Credential? Credential { get; init; }

    /// <summary>Gets the timeout for calls that don't specify one. Must be positive and at most one day.</summary>
    public TimeSpan DefaultTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets how long the client waits for one node before trying another. Must be positive and at most one day. A read
    /// waits for the longer of this timeout and half of the call's remaining time, and then keeps running on that node
    /// while the client tries the next one.
    /// </summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets the outage timeout: how long a call keeps retrying when no node is reachable, or too few voters are
    /// reachable to elect a leader. The call then fails with a message that names the cause. By default a call retries
    /// until the call's own timeout expires, which gives the nodes time to restart. Must not be negative.
    /// </summary>
    public TimeSpan OutagePatience { get; init; } = TimeSpan.MaxValue;

    /// <summary>
    /// Gets how long the cluster keeps this client's session after the client's last write or keep-alive. While the
    /// session exists, the client can find out whether a write with an unknown outcome took effect. Must be at least
    /// one second.
    /// </summary>
    /// <remarks>The cluster keeps up to 16,384 sessions at a time.</remarks>
    public TimeSpan SessionLifetime { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Gets the initial delay between two attempts. Must be positive. The delay doubles up to <see cref="BackOffMax"/>,
    /// with random jitter of up to 50%.
    /// </summary>
    public TimeSpan BackOffMin { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Gets the maximum delay between two attempts, before jitter is applied. Must be at least
    /// <see cref="BackOffMin"/>.
    /// </summary>
    public TimeSpan BackOffMax { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets whether a canceled write is resolved before the call completes. If true, a canceled call throws
    /// <see cref="OperationCanceledException"/> only when the write has not taken effect and never will. If the write
    /// has taken effect, the call returns the write's result. Resolving takes up to <see cref="AttemptTimeout"/>; if no
    /// node responds, the outcome is unknown. If false, the call completes immediately, and the write's outcome cannot
    /// be determined.
    /// </summary>
    public bool SettlesCancelledWrites { get; init; }

    /// <summary>The names of the TLS settings that error messages refer to.</summary>
    internal TlsAdvice TlsAdvice { get; init; } = TlsAdvice.ForOptions;

    /// <summary>The name that the first handshake must resolve, or null if the group's ID is known.</summary>
    internal string? GroupName => GroupNames.IsDefault(Database) ? null : Database;

    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    internal void Validate()
    {
        Check(!Seeds.IsDefaultOrEmpty, nameof(Seeds), "a list of at least one address");
        Check(
            DefaultTimeout > TimeSpan.Zero && DefaultTimeout <= GraftClient.TimeoutMax,
            nameof(DefaultTimeout),
            "positive and at most one day"
        );
        Check(
            AttemptTimeout > TimeSpan.Zero && AttemptTimeout <= GraftClient.TimeoutMax,
            nameof(AttemptTimeout),
            "positive and at most one day"
        );
        Check(Database is null || GroupNames.IsValid(Database), nameof(Database), GroupNames.Syntax);
        Check(Database is null || Group.Value == 1, nameof(Database), "null if Group is set");
        Check(OutagePatience >= TimeSpan.Zero, nameof(OutagePatience), "zero or greater");
        Check(SessionLifetime >= TimeSpan.FromSeconds(1), nameof(SessionLifetime), "at least one second");
        Check(
            BackOffMin > TimeSpan.Zero && BackOffMax >= BackOffMin,
            nameof(BackOffMin),
            "positive and at most BackOffMax"
        );
    }

    private static void Check(bool condition, string name, string expected)
    {
        if (!condition)
        {
            throw new ArgumentException($"{name} must be {expected}.", name);
        }
    }
}
