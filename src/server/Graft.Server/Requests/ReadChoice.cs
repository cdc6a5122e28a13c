using Graft.Consensus;

namespace Graft.Server;

/// <summary>The consistency of a read, translated from rqlite's level parameters.</summary>
/// <param name="Consistency">The level requested from the node.</param>
/// <param name="After">A log index that must be applied first, or null.</param>
/// <param name="Name">The level's name in the response.</param>
internal readonly record struct ReadChoice(ReadConsistency Consistency, LogIndex? After, string Name)
{
    /// <summary>Whether this node's local state can serve the read, so that no redirect is needed.</summary>
    internal bool IsLocal =>
        Consistency.Kind is ReadConsistencyKind.Local or ReadConsistencyKind.Bounded or ReadConsistencyKind.AtLeast;

    /// <summary>Returns whether a request on any route has an option that allows a read of this node's state.</summary>
    internal static bool AcceptsStale(QueryParameters parameters) =>
        parameters.FindIfDeclared("level") switch
        {
            null => (parameters.FindIfDeclared("min_index") ?? parameters.FindIfDeclared("noleader")) is not null,
            var level => level is "none" or "auto",
        };

    /// <summary>Determines the consistency for a request.</summary>
    /// <param name="parameters">The request's parameters.</param>
    /// <param name="isVoter">Whether this node is a voter, which decides the meaning of <c>auto</c>.</param>
    /// <param name="named">The group of the selected database, or null for the default database.</param>
    internal static ReadChoice Of(QueryParameters parameters, bool isVoter, GroupId? named = null)
    {
        DatabaseIndex? index = parameters.MinIndex();
        if (index is { Group: var group } && group != named)
        {
            // A bare index may be from any database that has had this name.
            return group is null
                ? new ReadChoice(ReadConsistency.Linearizable, null, "linearizable")
                : throw new RequestRefusedException(
                    410,
                    "min_index is from another database, or from a dropped one; repeat the read without min_index"
                );
        }

        string? level = parameters.Find("level");
        LogIndex? after = index?.Index;
        TimeSpan freshness = parameters.Duration("freshness");

        // With only min_index, the client just wants to read its own write, and waiting for that needs no quorum.
        if (level is null && freshness <= TimeSpan.Zero && after is { } own)
        {
            return new ReadChoice(ReadConsistency.AtLeast(own), null, "at_least");
        }

        bool isLocal = level == "none" || (level == "auto" && !isVoter);
        return isLocal switch
        {
            true when freshness > TimeSpan.Zero => new ReadChoice(ReadConsistency.Bounded(freshness), after, "bounded"),
            true when after is { } least => new ReadChoice(ReadConsistency.AtLeast(least), null, "at_least"),
            true => new ReadChoice(ReadConsistency.Local, null, "none"),

            // rqlite's "weak" trusts any node that believes it is the leader. A lease read is just as cheap, and is
            // correct as long as clocks run at about the same rate.
            _ when level is "weak" or "lease" => new ReadChoice(ReadConsistency.Lease, after, "lease"),

            // Also for "strong": a linearizable read sees every write acknowledged earlier by any node, so no log entry
            // is needed.
            _ => new ReadChoice(ReadConsistency.Linearizable, after, "linearizable"),
        };
    }
}
