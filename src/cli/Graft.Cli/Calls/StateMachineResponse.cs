using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Decodes a response from the cluster's state machine, which is either SQLite or an external program.
/// </summary>
internal static class StateMachineResponse
{
    /// <summary>Decodes an external program's response, or returns null for a database response.</summary>
    /// <remarks>
    /// A program's response starts with the status byte. A database response starts with version 1, followed by a kind
    /// byte of at most 2. A program's response with status 1 is still distinguishable, because error text is not
    /// expected to start with such a control character.
    /// </remarks>
    internal static ExternalAnswer? OfProgram(ReadOnlyMemory<byte> answer) =>
        answer.Span is [] or [1, <= 2, ..] ? null : ExternalAnswer.Read(answer);

    /// <summary>Decodes a database response.</summary>
    /// <exception cref="FailureException">The state machine is an external program.</exception>
    internal static SqlAnswer OfDatabase(ReadOnlyMemory<byte> answer) =>
        OfProgram(answer) is null
            ? SqlWire.DecodeAnswer(answer)
            : throw new FailureException(
                new Failure(FailureCode.Refused, "the state machine is an external program, not SQLite")
                {
                    Facts = ["use graft command or graft query, which pass their input to the program"],
                    Outcome = Outcome.NotApplied,
                }
            );

    /// <summary>Prints an external program's output.</summary>
    /// <exception cref="FailureException">The program returned an error status.</exception>
    internal static async Task<int> PrintAsync(Invocation run, ExternalAnswer answer, ulong index)
    {
        if (answer.IsError)
        {
            string[] lines = answer.Text.TrimEnd().Split('\n');
            throw new FailureException(
                new Failure(FailureCode.Error, $"the state machine returned error status {answer.Status}")
                {
                    Facts = [.. lines.Where(static line => line.Length > 0).Select(TextTable.Clean)],
                }
            );
        }

        if (run.IsJson)
        {
            await run.Terminal.PrintAsync(JsonText.OfKind("ProgramAnswer", json =>
                {
                    json.WriteString("output", answer.Text);
                    json.WriteNumber("index", index);
                }));
        }
        else
        {
            // Print the output unmodified, because the program defines the format.
            await run.Terminal.PrintAsync(answer.Text);
        }

        return 0;
    }
}
