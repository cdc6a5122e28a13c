using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Parses and writes replicated settings.</summary>
internal static class ClusterSettingCalls
{
    /// <summary>Parses a value that the user has specified.</summary>
    /// <exception cref="FailureException">The text is invalid.</exception>
    internal static SettingValue Parse(ReplicatedSetting setting, string text, string? current = null)
    {
        try
        {
            return setting.Parse(text, current);
        }
        catch (FormatException invalid)
        {
            throw Failure.Usage($"{setting.Key}: {invalid.Message}");
        }
    }

    /// <summary>Sends a command that changes a setting, and throws if the cluster refuses it.</summary>
    /// <returns>The command's log index.</returns>
    internal static async Task<ulong> WriteAsync(Connection connection, byte[] command, CancellationToken cancellation)
    {
        (SqlAnswer answer, ulong index) = await connection.CallAsync(
            CallKind.Write,
            async (client, cancel) =>
            {
                WriteResult written = await client.WriteAsync(command, default, cancel);
                return (SqlWire.DecodeAnswer(written.Answer), written.Index.Value);
            },
            cancellation
        );
        return answer.FirstFailure is { } refusal
            ? throw new FailureException(
                new Failure(FailureCode.Refused, refusal.Message) { Outcome = Outcome.NotApplied }
            )
            : index;
    }
}
