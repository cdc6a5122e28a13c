using System.Text.Json.Nodes;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>The result of a script in one database.</summary>
/// <param name="Database">The database's name.</param>
/// <param name="Outcome">The outcome.</param>
/// <param name="Error">The reason for any outcome other than success.</param>
internal sealed record ScriptResult(string Database, ScriptOutcome Outcome, string? Error = null)
{
    /// <summary>The log index of the commit, or the one that a query read.</summary>
    internal LogIndex? Index { get; init; }

    /// <summary>The statement that failed; null if the script has only one, or if the statement isn't known.</summary>
    internal FailedStatement? Statement { get; init; }

    /// <summary>How the client can look up an unknown outcome; null if it can't.</summary>
    internal string? Lookup { get; init; }

    /// <summary>Whether the failure also affects the remaining databases, which must then be skipped.</summary>
    internal bool StopsRun { get; init; }

    /// <summary>Whether the script certainly had no effect, so that running it again is safe.</summary>
    internal bool IsRemaining => Outcome is ScriptOutcome.Failed or ScriptOutcome.Skipped;

    /// <summary>Whether the database needs no further run.</summary>
    internal bool IsDone => Outcome is ScriptOutcome.Succeeded or ScriptOutcome.Current;

    internal string OutcomeName => Outcome.ToString().ToLowerInvariant();

    internal JsonObject ToJson()
    {
        (string Name, JsonNode? Value)[] fields =
        [
            ("name", Database),
            ("outcome", OutcomeName),
            ("index", Index?.Value),
            ("error", Error),
            ("statement", Statement?.Index),
            ("sql", Statement?.Sql),
            ("lookup", Lookup),
        ];
        return new([
            .. from each in fields where each.Value is not null select KeyValuePair.Create(each.Name, each.Value),
        ]);
    }
}
