using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary><content>The cluster's engine and settings, and this node's proposals for them.</content></summary>
public sealed partial class SqliteStateMachine
{
    /// <summary>
    /// Returns a message for the operator about this node's SQLite engine, phrased to follow the node's name; null if
    /// there is nothing to report. Thread-safe.
    /// </summary>
    /// <param name="members">The group's members.</param>
    public string? ExplainLibrary(Membership members)
    {
        ArgumentNullException.ThrowIfNull(members);
        if (_replica is EffectsReplica { CanExecute: false })
        {
            return $"does not have {InForce?.Description}, which the cluster uses, so it serves reads but can't lead. "
                + "Restart it with the same release, library and settings as the other nodes";
        }

        return EngineConfig.Explain(members) is { } explanation
            ? HasSpaceForUpgrade
                ? explanation
                : $"{explanation}. To switch, this node needs enough free disk space for a copy of the database"
            : EngineConfig.Engines.LibraryCopyError is { } reason
                ? "could not save a copy of its SQLite library, which is required to keep running during a "
                    + $"rolling upgrade to a release with a different SQLite version: {reason}"
                : null;
    }

    /// <summary>
    /// Whether a command switches away from an engine that this node's own SQLite library can't provide. Thread-safe.
    /// </summary>
    internal bool LeavesOtherLibrary(ReadOnlyMemory<byte> command)
    {
        if (command.Span is not [SqlFormat.Version, (byte)SqlCommandKind.Renew, ..])
        {
            return false;
        }

        try
        {
            SqlCommandCodec.ReadRenewal(command[2..], out string previous);
            return !EngineConfig.Engines.HasOwnLibrary(previous);
        }
        catch (SqlFormatException)
        {
            // A malformed command has no effect.
            return false;
        }
    }

    /// <inheritdoc cref="ClusterEngineConfig.NeedsNewerRules"/>
    internal bool NeedsNewerRules => EngineConfig.NeedsNewerRules;

    /// <inheritdoc cref="ClusterEngineConfig.Refusal"/>
    internal string? EngineRefusal => EngineConfig.Refusal;

    /// <inheritdoc cref="ClusterEngineConfig.EncodeRaise"/>
    internal (byte[] Offer, byte[] Renewal)? EncodeRaise() => EngineConfig.EncodeRaise(_self);

    /// <inheritdoc cref="ClusterEngineConfig.IsOwnInForce"/>
    internal bool IsOwnInForce => EngineConfig.IsOwnInForce;

    /// <summary>Returns the members that were not started with this node's engine.</summary>
    internal IReadOnlyList<NodeId> Awaited(Membership members) => [.. EngineConfig.Awaited(members)];

    /// <summary>The agreed engine; null if none has been agreed.</summary>
    internal Fingerprint? InForce => EngineConfig.InForce;

    internal NodeBudgets Budgets => _services.Budgets;

    /// <summary>
    /// Returns the next command that this node must propose for the configured engine or time zone; null if there is
    /// none.
    /// </summary>
    /// <param name="members">The group's members.</param>
    /// <param name="isLeader">Whether this node is the leader. One proposal of the switch is enough.</param>
    internal byte[]? NextProposal(Membership members, bool isLeader) =>
        // The leader's DatabaseConverter raises old rules, and needs that node's offer for itself.
        !(NeedsNewerRules && (isLeader || Conversion.IsHeld))
        && EngineConfig.NextProposal(_self, members, isLeader) is { } proposal
        && (IsOwnInForce || HasSpaceForUpgrade)
            ? proposal
        : members.Find(_self) is not null ? TimeZoneProposal
        : null;

    /// <summary>
    /// Gets the time zone that SQL uses for local time; null under SQL rules 1, which have none. Thread-safe.
    /// </summary>
    public SqlTimeZone? TimeZone =>
        EngineConfig.Current.Rules.AgreesOnTimeZone && _replica?.Settings is { } settings
            ? settings.AgreedTimeZone ?? SqlTimeZone.Utc
            : null;

    /// <summary>
    /// Gets the cluster's time zone if this node was started with a different one; otherwise null. Thread-safe.
    /// </summary>
    public SqlTimeZone? OtherTimeZone =>
        TimeZone is not null
        && _replica?.Settings?.AgreedTimeZone is { } agreed
        && _services.Options.TimeZone is { } configured
        && configured.Name != agreed.Name
            ? agreed
            : null;

    /// <summary>
    /// Whether <c>DROP TABLE</c> runs the foreign key actions of the rows that reference the table, as of this node's
    /// applied log. Null under rule sets without the setting, where <c>DROP TABLE</c> always cascades. Thread-safe.
    /// </summary>
    internal bool? DropTableCascade =>
        EngineConfig.Current.Rules.DropsWithoutCascade ? _replica?.Settings?.DropTableCascade : null;

    /// <summary>The applied value of each setting that the cluster supports; null if none. Thread-safe.</summary>
    internal ClusterSettings? ClusterSettings => _services.ClusterSettings?.ForRuleSet(SqlRulesVersion);

    /// <summary>Whether <see cref="ClusterSetting.WriteTimeLimit"/> is on. Thread-safe.</summary>
    internal bool HasWriteTimeLimit => _services.ClusterSettings?[ClusterSetting.WriteTimeLimit] > TimeSpan.Zero;

    /// <inheritdoc cref="SqliteOptions.IsNamed"/>
    internal bool IsNamed => _services.Options.IsNamed;

    internal NamedState Named => _services.Named;

    /// <inheritdoc cref="NamedState.Current"/>
    internal DatabaseState? State => Named.Current;

    /// <summary>Canceled once this node has applied the first step of a drop.</summary>
    internal CancellationToken Retired => Named.Retired;

    /// <summary>The size of the data. For the default database, this includes free pages. Thread-safe.</summary>
    internal long UsedBytes => IsNamed ? Named.UsedBytes : DatabaseBytes;

    /// <summary>The rule set that every member supports; null if none is agreed, or this node lacks it.</summary>
    internal SqlRules? AgreedRules =>
        EngineConfig.Current is var engine && engine.Fingerprint.Value == InForce?.Value ? engine.Rules : null;

    /// <summary>The extensions, as of this node's applied log. Thread-safe.</summary>
    internal ExtensionSet Extensions => (_replica as EffectsReplica)?.Extensions ?? _services.Extensions;

    /// <summary>The value of the <c>extensions</c> setting; null if the cluster doesn't support it.</summary>
    internal ExtensionList? EnabledExtensions =>
        _replica is EffectsReplica && EngineConfig.Current.Rules.LoadsExtensions ? Extensions.Enabled : null;

    /// <summary>The value of <see cref="DefaultMaxSize"/>; null if the database doesn't support it.</summary>
    internal long? DefaultMaxBytes =>
        !IsNamed && _replica is EffectsReplica { Settings: { } settings } && AgreedRules is { HasDefaultMaxSize: true }
            ? settings.DefaultMaxBytes
            : null;

    /// <summary>Whether this node has the function, collation or module, built in or in an enabled extension.</summary>
    internal bool Meets(SchemaNeed need) =>
        BuiltInNames.Of(EngineConfig.Current.Library).Has(need) || need.IsMetBy(Extensions);

    /// <summary>The webhooks, as of this node's applied log.</summary>
    internal WebhookStore Webhooks => _services.Webhooks;

    /// <summary>Whether this node was started with a time zone.</summary>
    internal bool HasConfiguredTimeZone => _services.Options.TimeZone is not null;

    /// <summary>
    /// The command that proposes this node's configured time zone; null if none is configured, or the cluster already
    /// has one or cannot have one yet.
    /// </summary>
    internal byte[]? TimeZoneProposal =>
        _services.Options.TimeZone is { } configured
        && HasAgreed
        && TimeZone is not null
        && _replica?.Settings is { AgreedTimeZone: null }
            ? SqlCommandCodec.Encode(configured, isFirst: true)
            : null;

    // A node that ran out of disk space during the engine switch would halt, and all nodes switch at the same time.
    private bool HasSpaceForUpgrade =>
        EngineConfig.NeedsNoCopy || _services.Space is not { } space || space.HasSpaceFor(DatabaseBytes);

    /// <inheritdoc cref="StatisticsSchedule.OnShortLoad"/>
    internal void OnShortLoad() => _services.Upkeep.Statistics.OnShortLoad();
}
