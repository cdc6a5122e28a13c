namespace Graft;

/// <summary>Extracts an external program's input from requests that callers wrap in an envelope.</summary>
/// <remarks>
/// Both functions receive arbitrary bytes from any caller, and must return the same result for the same bytes on every
/// node. Return null for a request that is not meant for the program; the request is then rejected with status 1.
/// </remarks>
/// <param name="ReadCommand">Extracts the input from a command.</param>
/// <param name="ReadQuery">Extracts the input from a query.</param>
public sealed record ExternalEnvelope(
    Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> ReadCommand,
    Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> ReadQuery
)
{
    internal static readonly ExternalAnswer NotForPrograms = ExternalAnswer.Refusal(
        1,
        "This cluster's state machine is a program, which takes a text and nothing else."
    );
}
