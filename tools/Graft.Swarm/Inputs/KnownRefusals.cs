using System.Reflection;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Statements that Graft rejects but SQLite accepts, as documented in docs/internals/sqlite.md and the SQL reference.
/// </summary>
internal static class KnownRefusals
{
    // Fragments of the messages that have parameters, and of those outside the catalogs.
    private static readonly string[] Others =
    [
        "isn't allowed here: it is a cluster-wide setting",
        "isn't allowed in a write because it describes one node's",
        "requires effects replication",
        "isn't allowed because all nodes must run the same code",
        "isn't allowed because it can't be interrupted",
        "isn't allowed in a write because its last digits",
        "can't be written because its definition calls ",
        "the request is too expensive",
        "the result would exceed ",
        "the query has more than ",
        "LIKE or GLOB pattern too complex",
        " would exceed the step budget",
        "a JSON path in json",
        "may not be modified: it is a shadow table",
        "the module ",
        "unsafe use of ",
    ];

    private static readonly SqlErrors Errors = SqlErrors.Standard;

    private static readonly string[] Messages =
    [
        .. typeof(QueryErrors)
            .GetFields(BindingFlags.NonPublic | BindingFlags.Static)
            .Select(static field => (string)field.GetRawConstantValue()!),
        .. typeof(SqlErrors)
            .GetProperties(BindingFlags.NonPublic | BindingFlags.Instance)
            .Select(static property => (string)property.GetValue(Errors)!)
            // The reference database must report these too.
            .Except([Errors.TooManyParameterValues, Errors.NulCharacter], StringComparer.Ordinal),
        SqlErrors.DropAfterFailure,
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
}
