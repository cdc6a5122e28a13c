using System.Reflection;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Statements that Graft rejects but SQLite accepts, as documented in docs/internals/sqlite.md and the SQL reference.
/// </summary>
internal static class KnownRefusals
{
    // Messages that aren't constants in Refusals, including those of MeteredFunctions and of the limits.
    private static readonly string[] Others =
    [
        "isn't allowed here: it is fixed for the whole cluster",
        "the request is too expensive",
        "the query is too expensive",
        "the answer would be longer than",
        "the query has more than ",
        "LIKE or GLOB pattern too complex",
        "the request began a transaction and didn't end it",
        " would take too long",
        "a path in json",
        "may not be modified: a virtual table keeps what it has there",
        "the module ",
        "unsafe use of ",
    ];

    private static readonly string[] Messages =
    [
        .. typeof(Refusals)
            .GetFields(BindingFlags.NonPublic | BindingFlags.Static)
            .Where(static field => field.IsLiteral)
            .Select(static field => (string)field.GetRawConstantValue()!)
            .Where(static text =>
                text != Refusals.ForeignKey
                && text != Refusals.UnusedValues
                && text != Refusals.Zero
                && text != Refusals.Nested
                && text != Refusals.NoTransaction
                && text != Refusals.NoRollback
            ),
        .. Others,
    ];

    internal static bool Knows(SqlFailure failure) =>
        Array.Exists(Messages, text => failure.Message.Contains(text, StringComparison.Ordinal));

    /// <summary>Returns the key under which a message is counted, without names and numbers.</summary>
    internal static string NameOf(SqlFailure failure)
    {
        string text = Array.Find(Messages, one => failure.Message.Contains(one, StringComparison.Ordinal))
            ?? failure.Message;
        return text.Length > 60 ? text[..60] : text;
    }

    /// <summary>Whether the rejection also skips the remaining statements in the same SQL text.</summary>
    internal static bool EndsText(SqlFailure failure) =>
        failure.Code == ResultCode.Authorization
        && failure.Message != Refusals.Explain
        && failure.Message != Refusals.VacuumAmong;
}
