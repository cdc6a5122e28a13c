using System.Globalization;

namespace Graft.Chaos;

/// <summary>
/// Checks that no two instances of the application ran at the same time, using their own records (program.py).
/// </summary>
/// <param name="notes">The directory of the records.</param>
/// <param name="machines">All machines.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class ProgramLives(string notes, IReadOnlyList<Machine> machines, Findings findings)
{
    private const string Begins = " begins";
    private const string Beside = " is beside ";

    /// <summary>The number of instances that kept running because no process was left to stop them.</summary>
    internal int LeftBehind { get; private set; }

    internal void Judge()
    {
        var began = new Dictionary<string, double>(StringComparer.Ordinal);
        string lives = Path.Join(notes, "lives");
        foreach (string line in File.Exists(lives) ? File.ReadLines(lives) : [])
        {
            string[] words = line.Split(' ', 2);
            double time = double.Parse(words[0], CultureInfo.InvariantCulture);
            if (words[1].EndsWith(Begins, StringComparison.Ordinal))
            {
                began[words[1][..^Begins.Length]] = time;
            }
            else if (words[1].Split(Beside) is [_, var other])
            {
                if (IsExcused(other, began.GetValueOrDefault(other), time))
                {
                    LeftBehind++;
                }
                else
                {
                    findings.Add($"two instances of the application ran at the same time: {line}");
                }
            }
        }

        string wrong = Path.Join(notes, "wrong");
        foreach (string line in File.Exists(wrong) ? File.ReadLines(wrong) : [])
        {
            findings.Add(line);
        }
    }

    // The supervisor stops the application when the lease expires, and the node cleans up after a killed supervisor.
    // The application survives only if both are killed or frozen. Its writes then fail, because no process approves
    // them.
    private bool IsExcused(string program, double began, double time)
    {
        string number = program.Split(' ', ',')[1];
        UnableTimes unable = machines.Single(each => $"{each.Number}" == number).Unable;
        return unable.Was(ProcessPart.Supervisor, began, time) && unable.Was(ProcessPart.Node, began, time);
    }
}
