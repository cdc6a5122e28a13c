namespace Graft.Sqlite;

/// <summary>
/// Refuses what needs effects replication and <see cref="RuleSets.LastForStatements"/>, until an old database has been
/// converted to both (docs/internals/sqlite-effects.md, <i>The conversion</i>). Thread-safe.
/// </summary>
/// <remarks>The gate acts before a command is proposed, so it never affects how an entry is applied.</remarks>
/// <param name="config">The agreed engine.</param>
/// <param name="isWrapped">Returns whether the application wraps the state machine, which then has no executor.</param>
internal sealed class ConversionGate(ClusterEngineConfig config, Func<bool> isWrapped)
{
    private const string Wrapped =
        "the application wraps SqliteStateMachine, so the database can't replicate effects. Pass the state machine "
        + "to the node directly";

    private const string Held = "the automatic conversion is turned off";

    private const string InProgress =
        "an upgraded leader converts it in the background. Try again. If this persists, upgrade the leader, or run "
        + "'graft doctor' for the reason";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    private volatile string? _obstacle;

    /// <summary>Whether the database exists, and still needs a step of the conversion.</summary>
    internal bool IsPending => config.InForce is not null && (!config.ReplicatesEffects() || config.NeedsNewerRules);

    /// <summary>
    /// Whether transactions and writes through SQL connections must wait. They need the mode, but not the last rules,
    /// so they continue during a rolling upgrade while an older leader leaves the rules unchanged.
    /// </summary>
    internal bool BlocksConnections =>
        IsPending && !(config.ReplicatesEffects() && config.Current.Rules.CarriesConnections);

    /// <inheritdoc cref="SqliteOptions.HoldsConversion"/>
    internal bool IsHeld
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Receives a message for the log when this node begins the switch to effects replication.</summary>
    internal Action<string>? OnSwitching { get; set; }

    /// <summary>Whether the database can never switch to effects replication on this node.</summary>
    internal bool IsWrapped => isWrapped();

    /// <summary>What blocks the conversion, and the remedy; null if this node knows of nothing.</summary>
    internal string? Obstacle
    {
        get =>
            !IsPending ? null
            : IsWrapped ? Wrapped
            : _obstacle ?? (IsHeld ? Held : null);
        set => _obstacle = value;
    }

    /// <summary>Returns the reason for refusing an action; null if the database has been converted.</summary>
    /// <param name="action">What the caller wants to do, such as <c>begin a transaction</c>.</param>
    internal string? WhyNot(string action) => IsPending ? $"can't {Explain(action, Obstacle)}" : null;

    /// <summary>Refuses an action unless the database has been converted.</summary>
    /// <inheritdoc cref="WhyNot" path="/param"/>
    /// <exception cref="OverloadedException">Nothing is known to block the conversion, so clients retry.</exception>
    /// <exception cref="RejectedException">The conversion is blocked.</exception>
    internal void ThrowIfPending(string action)
    {
        if (IsPending)
        {
            string? obstacle = Obstacle;
            string message = $"Can't {Explain(action, obstacle)}.";
            throw obstacle is null
                ? new OverloadedException(message, RetryAfter)
                : new RejectedException(RejectReason.Malformed, message);
        }
    }

    private static string Explain(string action, string? obstacle) =>
        $"{action} until the database has been converted: {obstacle ?? InProgress}";
}
