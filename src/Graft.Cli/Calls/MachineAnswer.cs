using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Decodes a response from the cluster's state machine, which is either SQLite or an external program.
/// </summary>
internal static class MachineAnswer
{
    /// <summary>Decodes an external program's response, or returns null for a database response.</summary>
    /// <remarks>
    /// A program's response starts with its status. A database response starts with version 1 and a kind byte of at
    /// most 2. Status 1 differs from that because its error text is not expected to start with such a control byte.
    /// </remarks>
    internal static ExternalAnswer? OfProgram(ReadOnlyMemory<byte> answer) =>
        answer.Span is [] or [1, <= 2, ..] ? null : ExternalAnswer.Read(answer);

    /// <summary>Decodes a database response.</summary>
    /// <exception cref="FailureException">The state machine is an external program.</exception>
    internal static SqlAnswer OfDatabase(ReadOnlyMemory<byte> answer) =>
        OfProgram(answer) is null
            ? SqlWire.DecodeAnswer(answer)
            : throw new FailureException(
                new Failure(FailureCode.Refused, "this cluster's state machine is a program, not SQLite")
                {
                    Facts = ["graft command and graft query hand it their text"],
                    Outcome = Outcome.NotApplied,
                }
            );

    /// <summary>Prints an external program's output.</summary>
    /// <exception cref="FailureException">The program returned an error status.</exception>
    internal static async Task<int> PrintAsync(Invocation run, ExternalAnswer answer, ulong index)
    {
        if (answer.IsError)
        {
            string[] said = answer.Text.TrimEnd().Split('\n');
            throw new FailureException(
                new Failure(FailureCode.Error, $"the state machine refused it with status {answer.Status}")
                {
                    Facts = [.. said.Where(static line => line.Length > 0).Select(TextTable.Clean)],
                }
            );
        }

        if (run.IsJson)
        {
            await run.Terminal.Out.WriteAsync(JsonText.OfKind("ProgramAnswer", json =>
                {
                    json.WriteString("output", answer.Text);
                    json.WriteNumber("index", index);
                }));
        }
        else
        {
            // Print the output unmodified: its format is up to the program's author.
            await run.Terminal.Out.WriteAsync(answer.Text);
        }

        return 0;
    }
}
