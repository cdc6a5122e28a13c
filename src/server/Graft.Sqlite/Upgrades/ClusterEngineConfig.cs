using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// The engine (SQLite library, settings and rule set) that the cluster has agreed on, as of this node's applied log,
/// and the offers: the engines that the nodes were started with (docs/internals/sqlite.md, section 13).
/// </summary>
internal sealed class ClusterEngineConfig(Engines engines)
{
    private const string FingerprintSetting = "fingerprint";
    private const string DescriptionSetting = "version";
    private const string OfferPrefix = "offer ";

    // These are read from any thread, so they are replaced rather than mutated.
    private volatile Fingerprint? _inForce;
    private volatile Dictionary<string, Fingerprint> _offers = [with(StringComparer.Ordinal)];
    private volatile string? _refusal;

    /// <summary>The engines available to this node.</summary>
    internal Engines Engines { get; } = engines;

    /// <summary>This node's extensions, with none enabled. They aren't part of an engine's fingerprint.</summary>
    internal ExtensionSet Extensions { get; init; } = ExtensionSet.None;

    /// <summary>Returns whether this node's committed state replicates effects. Thread-safe.</summary>
    internal Func<bool> ReplicatesEffects { get; init; } = static () => true;

    /// <summary>The engine that this node currently uses.</summary>
    internal Engine Current { get; set; } = engines.Own;

    /// <summary>The agreed engine; null if none has been agreed.</summary>
    internal Fingerprint? InForce => _inForce;

    /// <summary>Why the last engine change was refused; null if none was refused under the agreed engine.</summary>
    internal string? Refusal => _refusal;

    /// <summary>Whether the engine that this node offers can take over without copying the database.</summary>
    internal bool NeedsNoCopy => Offered.OnlyHasNewerRulesThan(Current);

    /// <summary>Whether the agreed engine is the one that this node offers.</summary>
    internal bool IsOwnInForce => _inForce?.Value == Offered.Fingerprint.Value;

    /// <summary>Whether this node has the rule set to which a conversion leads.</summary>
    internal bool CanConvert => Engines.Own.Rules.Number >= RuleSets.LastForStatements.Number;

    /// <summary>Whether the first step of the conversion, which raises the rules, is still due.</summary>
    internal bool NeedsNewerRules => Current.Rules.Number < RuleSets.LastForStatements.Number && CanConvert;

    // The engine that this node was started with, but without the newest rules until it has applied the conversion.
    // The switch is irreversible and precedes this node's later proposals in the log, so no statement entry can follow
    // a change to those rules.
    private Engine Offered => ReplicatesEffects() && !NeedsNewerRules ? Engines.Own : Engines.Own.ForStatements;

    /// <summary>Reads the agreed engine from a state that is not otherwise open.</summary>
    /// <returns>The engine's fingerprint; null if the setting is missing or unreadable.</returns>
    internal static string? Peek(SqliteConnection connection)
    {
        try
        {
            // This lets an older SQLite read the rest of the database even if part of the schema cannot be parsed.
            connection.Execute("PRAGMA writable_schema=ON");
            return Setting(connection, FingerprintSetting);
        }
        catch (SqliteException exception) when (!ErrorClass.IsNodeLocal(exception.Code))
        {
            return null;
        }
    }

    /// <summary>Records a new agreed engine in the database or a copy, and clears all nodes' engine offers.</summary>
    internal static void Write(SqliteConnection connection, Fingerprint fingerprint)
    {
        using SqliteStatement write = connection.Prepare(
            "INSERT INTO _graft_setting(name, value) VALUES(?1, ?2) ON CONFLICT(name) DO UPDATE SET "
                + "value=excluded.value"
        );
        foreach (
            (string name, string value) in new[]
            {
                (FingerprintSetting, fingerprint.Value),
                (DescriptionSetting, fingerprint.Description),
            }
        )
        {
            write.BindText(1, Encoding.UTF8.GetBytes(name));
            write.BindText(2, Encoding.UTF8.GetBytes(value));
            write.Run();
        }

        connection.Execute($"DELETE FROM _graft_setting WHERE name LIKE '{OfferPrefix}%'");
    }

    /// <summary>Loads the agreed engine and the nodes' engine offers from an opened database.</summary>
    internal void Read(SqliteConnection connection)
    {
        _inForce = Setting(connection, FingerprintSetting) is { } value
            ? new Fingerprint(value, Setting(connection, DescriptionSetting) ?? value)
            : null;
        var offers = new Dictionary<string, Fingerprint>(StringComparer.Ordinal);
        foreach (
            string offer in TableShape.Column(
                connection,
                $"SELECT substr(name, {OfferPrefix.Length + 1}) || ' ' || value FROM _graft_setting WHERE name LIKE "
                    + $"'{OfferPrefix}%'"
            )
        )
        {
            string[] parts = offer.Split(' ', 3);
            offers[parts[0]] = new Fingerprint(parts[1], parts[2]);
        }

        _offers = offers;
        _refusal = null;
        Follow();
    }

    /// <summary>
    /// Accepts the first proposal as the cluster's engine. Repeating the same proposal has no effect.
    /// </summary>
    /// <returns>The reason for rejecting a different proposal; null if the proposal is the agreed one.</returns>
    internal string? Propose(WriterSession session, Fingerprint proposed)
    {
        if (_inForce is not { } agreed)
        {
            session.SetSetting(FingerprintSetting, proposed.Value);
            session.SetSetting(DescriptionSetting, proposed.Description);
            _inForce = proposed;
            Follow();
            return null;
        }

        return agreed.Value == proposed.Value
            ? null
            : session.Errors.DifferentEngine(agreed.Description, proposed.Description);
    }

    /// <summary>Records the engine that a node was started with.</summary>
    internal void Offer(WriterSession session, NodeId node, Fingerprint offered)
    {
        string name = node.ToString();
        var offers = new Dictionary<string, Fingerprint>(_offers, StringComparer.Ordinal);
        if (offered.Value == _inForce?.Value)
        {
            session.DeleteSetting(OfferPrefix + name);
            offers.Remove(name);
        }
        else
        {
            session.SetSetting(OfferPrefix + name, $"{offered.Value} {offered.Description}");
            offers[name] = offered;
        }

        _offers = offers;
    }

    /// <summary>Verifies that this node uses the agreed engine. Call before applying any entry.</summary>
    /// <exception cref="SqliteLibraryException">
    /// The node uses a different engine, and applies nothing until it is restarted with the agreed one.
    /// </exception>
    internal void EnsureCurrent()
    {
        if (_inForce is { } agreed && agreed.Value != Current.Fingerprint.Value)
        {
            throw Missing(agreed, "The cluster uses");
        }
    }

    /// <summary>
    /// Returns the agreed engine if it differs from the current one only in rules or settings; otherwise null. Such an
    /// engine can take over without copying the file.
    /// </summary>
    internal Engine? OtherSettings() =>
        _inForce is { } agreed
        && agreed.Value != Current.Fingerprint.Value
        && Engines.Find(agreed.Value) is { } engine
        && engine.Library == Current.Library
            ? engine
            : null;

    /// <summary>
    /// Returns the reason an engine change is rejected; null if the change is accepted. The result is the same on every
    /// node.
    /// </summary>
    /// <param name="inForce">The fingerprint to be replaced.</param>
    /// <param name="next">The new fingerprint.</param>
    /// <param name="errors">The wording of errors.</param>
    internal string? WhyNot(string inForce, Fingerprint next, SqlErrors errors) =>
        _inForce?.Value != inForce ? errors.EngineAlreadyChanged(_inForce?.Description)
        : !_offers.Values.Any(offered => offered.Value == next.Value) ? errors.EngineNotOffered(next.Description)
        : null;

    /// <summary>Returns the engine that takes over.</summary>
    /// <exception cref="SqliteLibraryException">
    /// This node does not have the engine, and applies nothing until restarted with it.
    /// </exception>
    internal Engine Successor(Fingerprint fingerprint) =>
        Engines.Find(fingerprint.Value) ?? throw Missing(fingerprint, "The cluster is switching to");

    /// <summary>Records why an engine change was rejected.</summary>
    internal void RecordRefusal(string reason) => _refusal = reason;

    /// <summary>Returns whether a rejection has been recorded, and clears it.</summary>
    internal bool TakeRefusal()
    {
        bool wasRecorded = _refusal is not null;
        _refusal = null;
        return wasRecorded;
    }

    /// <summary>
    /// Explains why this node uses an engine other than the configured one; null if the configured engine is in use.
    /// </summary>
    internal string? Explain(Membership members)
    {
        // The conversion has its own report.
        if (_inForce is not { } agreed || IsOwnInForce || NeedsNewerRules)
        {
            return null;
        }

        Engine own = Offered;
        NodeId[] awaited = [.. Awaited(members)];
        int all = members.Members.ToArray().Count(static member => !member.IsWitness);
        string progress = $"({all - awaited.Length} of {all} are ready)";
        if (NeedsNoCopy && _refusal is null)
        {
            Dictionary<string, Fingerprint> offers = _offers;
            string others = string.Concat(
                awaited.Select(id =>
                    offers.GetValueOrDefault(id.ToString()) is { } offer
                        ? $"; {id} was started with {offer.Description}"
                        : ""
                )
            );
            return $"uses {RuleSetLabel.Of(Current.Rules.Number)}, and will switch to "
                + $"{RuleSetLabel.Of(own.Rules.Number)} once all members "
                + (
                    others.Length == 0
                        ? $"run a release that supports them {progress}"
                        : $"have been started with {own.Fingerprint.Description} {progress}{others}"
                );
        }

        return $"was started with {Engines.Own.Fingerprint.Description}, but still uses {agreed.Description}, "
            + (
                _refusal is { } refusal
                    ? $"because {refusal}"
                    : $"until all members have been started with the same library and settings {progress}"
            );
    }

    /// <summary>
    /// Returns the two commands that raise old rules to <see cref="RuleSets.LastForStatements"/>; null if the rules
    /// aren't older. The library and the settings stay, so every member has the engine, and none needs to offer it.
    /// </summary>
    internal (byte[] Offer, byte[] Renewal)? EncodeRaise(NodeId self)
    {
        Engine current = Current;
        if (!NeedsNewerRules)
        {
            return null;
        }

        Fingerprint raised = new Engine(current.Library, current.ForeignKeys, RuleSets.LastForStatements).Fingerprint;
        return (
            SqlCommandCodec.EncodeOffer(self, raised),
            SqlCommandCodec.EncodeRenewal(current.Fingerprint.Value, raised)
        );
    }

    /// <summary>
    /// Returns the next command that this node must propose: an offer of its engine, or the switch to that engine. Null
    /// if there is none.
    /// </summary>
    /// <param name="self">This node's id.</param>
    /// <param name="members">The members whose offers are required.</param>
    /// <param name="isProposer">Whether this node is responsible for proposing the switch.</param>
    internal byte[]? NextProposal(NodeId self, Membership members, bool isProposer)
    {
        if (_inForce is not { } agreed || members.Find(self) is null)
        {
            return null;
        }

        Fingerprint own = Offered.Fingerprint;
        if (_offers.GetValueOrDefault(self.ToString())?.Value != (IsOwnInForce ? null : own.Value))
        {
            return SqlCommandCodec.EncodeOffer(self, own);
        }

        return IsOwnInForce || !isProposer || Awaited(members).Any()
            ? null
            : SqlCommandCodec.EncodeRenewal(agreed.Value, own);
    }

    /// <summary>
    /// Returns the members that must still be started with this node's engine before the cluster can switch.
    /// </summary>
    internal IEnumerable<NodeId> Awaited(Membership members)
    {
        Dictionary<string, Fingerprint> offers = _offers;
        string own = Offered.Fingerprint.Value;
        return members
            .Members.ToArray()
            .Where(member => !member.IsWitness && offers.GetValueOrDefault(member.Id.ToString())?.Value != own)
            .Select(static member => member.Id);
    }

    private void Follow()
    {
        if (_inForce is { } agreed)
        {
            Engines.AdoptSettings(agreed);
        }
    }

    private static string? Setting(SqliteConnection connection, string name) =>
        connection.Scalar($"SELECT value FROM _graft_setting WHERE name='{name}'");

    private SqliteLibraryException Missing(Fingerprint needed, string prefix)
    {
        int rules = RuleSetLabel.NumberIn(needed.Description);
        return new SqliteLibraryException(
            rules > RuleSets.Newest.Number
                ? $"{prefix} {needed.Description}. This requires {RuleSetLabel.Of(rules)}, but this release "
                    + $"supports only versions up to {RuleSets.Newest.Number}, so this node has stopped "
                    + "applying entries."
                    + " Upgrade this node to the release that the other nodes run, and restart it. "
                    + "The node will resume where it stopped."
                : $"{prefix} {needed.Description}. This node has {Engines.Own.Fingerprint.Description}, which "
                    + "may produce different rows from the same statements, and has no copy of the required "
                    + "library, so it has stopped applying entries."
                    + " Restart this node with the same release, library and settings as the other nodes. The node "
                    + "will resume where it stopped. If the other nodes already match this one, the cluster "
                    + "changed its SQLite library or settings, and this node lacks the old library that it needs to "
                    + "apply the earlier entries. Give it a fresh copy of the data: remove it from the cluster, "
                    + "empty its data directory, and start it as a new member."
        )
        {
            RequiredEngine = needed.Description,
        };
    }
}
