using System.Text.RegularExpressions;

namespace Graft.Architecture.Tests;

/// <summary>
/// Checks that control flow uses typed reasons instead of message text, so that messages can be reworded safely.
/// </summary>
public sealed partial class MessageTextTests
{
    // The files that may inspect a message, each with the reason that no typed signal exists.
    private static readonly Dictionary<string, string> Allowed = new(StringComparer.Ordinal)
    {
        ["src/cli/Graft.Cli/Failures/NodeErrorText.cs"] = "released nodes send no other signal",
        ["src/cli/Graft.Cli/Failures/SqlExcerpt.cs"] = "SQLite's syntax error quotes the token",
        ["src/cli/Graft.Cli/Nodes/LineLogger.cs"] = "avoids printing the same text twice, whatever the wording",
        ["src/cli/Graft.Cli/Verbs/BenchVerb.cs"] = "SQLite reports an existing table as SQLITE_ERROR",
        ["src/cli/Graft.Cli/Verbs/RestoreFile.cs"] = "SQLite reports a schema that it can't parse as SQLITE_CORRUPT",
        ["src/clients/Graft.EntityFrameworkCore/GraftDatabaseCreator.cs"] =
            "SQLite reports an existing table as SQLITE_ERROR",
        ["src/clients/Graft.EntityFrameworkCore/GraftDatabaseModelFactory.cs"] =
            "SQLite reports a missing function or module as SQLITE_ERROR, and only the message names it",
        ["src/clients/Graft.Sql/Calls/RemoteTransaction.cs"] =
            "released nodes reject an unknown call without a distinct code",
        ["src/clients/Graft.Sql/Commands/CommitReference.cs"] =
            "released leaders reject a reference without a distinct code",
        ["src/server/Graft.Sqlite/Applying/StatementErrors.cs"] =
            "SQLite reports a misplaced VACUUM as SQLITE_ERROR, and its constraint errors contain names to redact",
        ["src/server/Graft.Sqlite/Failures/SqlErrors.cs"] = "SQLite reports some authorizer denials as SQLITE_ERROR",
        ["src/server/Graft.Sqlite/Failures/SqliteMessages.cs"] = "removes a random name from an error of SQLite",
        ["src/server/Graft.Sqlite/Integrity/CorruptionCheck.cs"] =
            "SQLite reports a schema that it can't parse as SQLITE_CORRUPT",
        ["src/server/Graft.Sqlite/Native/ExtensionSet.cs"] = "only SQLite's message names a missing function",
        ["src/server/Graft.Sqlite/Transactions/ConflictTable.cs"] = "only the replicated result names the table",
    };

    [Fact]
    public void Only_the_listed_files_inspect_message_text()
    {
        string[] inspecting =
        [
            .. from file in Repository.Sources("src", ".cs")
            where Inspection().IsMatch(File.ReadAllText(file))
            select Repository.Relative(file),
        ];

        Repository.AssertNone(
            inspecting.Except(Allowed.Keys).Select(static file => $"{file} inspects a message; use a typed reason")
        );
        Repository.AssertNone(
            Allowed.Keys.Except(inspecting).Select(static file => $"{file} no longer inspects a message; unlist it")
        );
    }

    [Theory]
    [InlineData("""failed.Message.Contains("full", StringComparison.Ordinal)""", true)]
    [InlineData("status.Halted?.Message\n    .StartsWith(prefix)", true)]
    [InlineData("""exception.Message == "no statements" """, true)]
    [InlineData("""failure is { Message: "no statements" }""", true)]
    [InlineData("""message.Split(". ")[0]""", true)]
    [InlineData("Pattern().IsMatch(failure.Message)", true)]
    [InlineData("failed.Message.TrimEnd('.')", false)]
    [InlineData("_lastError != exception.Message", false)]
    public void The_check_recognizes_inspections(string code, bool expected) =>
        Assert.Equal(expected, Inspection().IsMatch(code));

    [GeneratedRegex(
        """
            \b[Mm]essage[!?]?\s*\.(Contains|StartsWith|EndsWith|IndexOf|LastIndexOf|Split|Equals)\(
            | \b[Mm]essage\s+(==|!=|is|is\s+not)\s+"[^"]
            | \{\s*Message:\s*"[^"]
            | Match\([\w.?!]*\b[Mm]essage\b
            """,
        RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Inspection();
}
