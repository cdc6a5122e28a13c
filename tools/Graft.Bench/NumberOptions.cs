using System.Globalization;

namespace Graft.Bench;

/// <summary>Parses a command line whose options are all positive numbers.</summary>
internal static class NumberOptions
{
    /// <summary>Replaces the default sizes. Returns an exit code if the benchmark must not run.</summary>
    internal static async Task<int?> ReadAsync(ReadOnlyMemory<string> args, Dictionary<string, int> sizes, string usage)
    {
        foreach (string[] option in args.ToArray().Chunk(2))
        {
            if (option[0] is "--help" or "-h")
            {
                await Console.Out.WriteLineAsync(usage);
                return BenchCommand.Success;
            }

            if (
                option is not [var name, var text]
                || !sizes.ContainsKey(name)
                || !int.TryParse(text, CultureInfo.InvariantCulture, out int value)
                || value <= 0
            )
            {
                await Console.Error.WriteLineAsync($"Invalid option: {string.Join(' ', option)}\n\n{usage}");
                return BenchCommand.BadArguments;
            }

            sizes[name] = value;
        }

        return null;
    }
}
