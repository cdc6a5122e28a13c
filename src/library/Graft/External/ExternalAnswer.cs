using System.Text;

namespace Graft;

/// <summary>An external program's response to a command or query.</summary>
/// <param name="Status">
/// Zero on success. For a rejection, the exit status of a run-once program, or 1 if there is no exit status.
/// </param>
/// <param name="Output">The program's output, or the error message if the program rejected the request.</param>
public readonly record struct ExternalAnswer(byte Status, ReadOnlyMemory<byte> Output)
{
    /// <summary>
    /// Gets whether the program rejected the command or query. A rejection is a regular result, and is the same on
    /// every node.
    /// </summary>
    public bool IsError => Status != 0;

    /// <summary>Gets <see cref="Output"/> decoded as UTF-8. Invalid bytes become replacement characters.</summary>
    public string Text => Encoding.UTF8.GetString(Output.Span);

    /// <summary>
    /// Decodes an external program's response, as returned by <see cref="GraftGroup.WriteAsync"/> or
    /// <see cref="GraftGroup.QueryAsync"/>.
    /// </summary>
    /// <param name="answer">The response bytes. They are not copied.</param>
    /// <exception cref="ArgumentException">
    /// The response is empty, which an external program's response never is. A non-empty response from another kind of
    /// state machine cannot be detected.
    /// </exception>
    public static ExternalAnswer Read(ReadOnlyMemory<byte> answer) =>
        answer.IsEmpty
            ? throw new ArgumentException(
                "The response is empty, so it did not come from an external program.",
                nameof(answer)
            )
            : new ExternalAnswer(answer.Span[0], answer[1..]);

    internal static ExternalAnswer Refusal(byte status, string message) => new(status, Encoding.UTF8.GetBytes(message));

    internal byte[] Encode()
    {
        byte[] bytes = new byte[1 + Output.Length];
        bytes[0] = Status;
        Output.Span.CopyTo(bytes.AsSpan(1));
        return bytes;
    }
}
