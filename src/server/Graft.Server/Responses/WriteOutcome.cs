using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The response to a lookup of a write's outcome.</summary>
/// <param name="Name"><c>applied</c>, <c>failed</c>, <c>rejected</c> or <c>unknown</c>.</param>
/// <param name="Message">An explanation, or null for a success whose results are available.</param>
/// <param name="Index">The log index, if the write was executed.</param>
/// <param name="Answer">The write's results, if they are available.</param>
internal sealed record WriteOutcome(string Name, string? Message, ulong? Index = null, SqlAnswer? Answer = null)
{
    internal static WriteOutcome Applied(ulong index) => new("applied", null, index);

    internal static WriteOutcome Rejected(string message) => new("rejected", message);

    internal static WriteOutcome Unknown(string message) => new("unknown", message);

    /// <summary>Classifies an executed write.</summary>
    /// <param name="index">The log index.</param>
    /// <param name="answer">The stored result, which contains at least the first error.</param>
    /// <param name="hasResults">Whether the stored result contains the results of the statements.</param>
    internal static WriteOutcome Of(ulong index, SqlAnswer answer, bool hasResults)
    {
        const string Lost = "results of the statements are no longer available on this node";
        if (answer.Refusal is { } refusal)
        {
            return Rejected(refusal.Message) with { Index = index, Answer = answer };
        }

        if (answer.FirstFailure is not { } failure)
        {
            return hasResults
                ? Applied(index) with
                {
                    Answer = answer,
                }
                : Applied(index) with
                {
                    Message = $"the write succeeded, but the {Lost}",
                };
        }

        string message = $"the write was executed, but failed: {failure.Message}";
        if (!hasResults || answer.Results.Any(static result => result is not SqlFailure))
        {
            message += ". Unless the request was a transaction, any statements without an error took effect";
        }

        return new("failed", hasResults ? message : $"{message}. The {Lost}", index, hasResults ? answer : null);
    }
}
