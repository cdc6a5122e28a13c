using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The state of a connection that fits in a Hrana baton, with which any node can continue a stream.</summary>
/// <param name="LastRowId">The value of <c>last_insert_rowid()</c>.</param>
/// <param name="Changes">The value of <c>changes()</c>.</param>
/// <param name="TotalChanges">The value of <c>total_changes()</c>.</param>
/// <param name="Pragmas">The pragmas that differ from their defaults.</param>
/// <param name="Unknown">The counters whose values are no longer known.</param>
internal readonly record struct PortableState(
    long LastRowId,
    long Changes,
    long TotalChanges,
    PragmaFlags Pragmas,
    CounterFunctions Unknown
)
{
    // A baton prefix that can't be mistaken for a node id.
    private const string Mark = "free";
    private const string LostMark = "lost";
    private const int OwnerBytes = 9;

    /// <summary>The state of a connection whose counters were lost.</summary>
    internal static PortableState Lost => new() { Unknown = CounterFunctions.All };

    /// <summary>Returns the state of a connection, or null if the state must stay on this node.</summary>
    internal static PortableState? Of(ConnectionMemory memory) =>
        memory is { State: { HasTemporary: false } state, IsTemporaryLost: false }
            ? new PortableState(state.LastRowId, state.Changes, state.TotalChanges, state.Pragmas, memory.LostCounters)
            : null;

    /// <summary>Reads a baton. Returns null if the baton contains no state or belongs to another user.</summary>
    /// <param name="baton">The baton.</param>
    /// <param name="user">The user who sent the baton.</param>
    internal static PortableState? Read(string baton, string user) =>
        baton.Split('.', 8) is not [Mark, var owner, .. var fields] || owner != MarkOf(user) ? null
        : fields is [LostMark] ? Lost
        : Array.ConvertAll(fields, ReadNumber) switch
        {
            [long row, long count and >= 0 and <= int.MaxValue] => OfTwoCounters(row, count),
            [
                long row,
                long count
                and >= 0
                and <= int.MaxValue,
                long total
                and >= 0
                and <= ConnectionState.TotalChangesMax,
                long pragmas
                and >= 0,
                long unknown
                and >= 0
                and <= (long)CounterFunctions.All,
            ] when pragmas <= PragmaDefinition.FlagsMax => new PortableState(
                row,
                count,
                total,
                (PragmaFlags)pragmas,
                (CounterFunctions)unknown
            ),
            _ => null,
        };

    internal string ToBaton(string user) =>
        $"{Mark}.{MarkOf(user)}."
        + (
            this == Lost ? LostMark
            : this == OfTwoCounters(LastRowId, Changes)
                ? string.Create(CultureInfo.InvariantCulture, $"{LastRowId}.{Changes}")
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{LastRowId}.{Changes}.{TotalChanges}.{Pragmas:D}.{Unknown:D}"
            )
        );

    internal void CopyTo(ConnectionMemory memory)
    {
        memory.State = new ConnectionState
        {
            LastRowId = LastRowId,
            Changes = Changes,
            TotalChanges = TotalChanges,
            Pragmas = Pragmas,
        };
        memory.LostCounters = Unknown;
    }

    private static PortableState OfTwoCounters(long lastRowId, long changes) =>
        (lastRowId, changes) == (0, 0)
            ? default
            : new(lastRowId, changes, 0, PragmaFlags.None, CounterFunctions.TotalChanges);

    private static long? ReadNumber(string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value) ? value : null;

    // This hash of the user is not a security measure, since another user's baton grants nothing. It detects an
    // application that mixes up connections.
    private static string MarkOf(string user) =>
        Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(user)).AsSpan(0, OwnerBytes));
}
