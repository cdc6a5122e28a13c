using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Graft.Bench.Answers;

/// <summary>The arguments of <c>./bench report</c>.</summary>
internal sealed record ReportArguments
{
    internal IReadOnlyList<Question> Questions { get; private init; } = Bench.Answers.Questions.All;

    /// <summary>The page to write results to; null to only print them.</summary>
    internal string? Page { get; private init; }

    /// <summary>Whether to include the long-running measurements.</summary>
    internal bool IsLarge { get; private init; }

    internal ReportPace Pace { get; private init; } = new(IsSmoke: false, ChosenRounds: null);

    /// <summary>The systems of the embedded benchmark, starting with the baseline; null for the default list.</summary>
    internal IReadOnlyList<string>? Systems { get; private init; }

    /// <summary>The Graft.Cli.dll that the program benchmark compares this build with, or null.</summary>
    internal string? Baseline { get; private init; }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out ReportArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        // The results of a partial comparison or of a smoke run don't belong on the project's page.
        bool isTrial = args.Contains("--systems") || args.Contains("--smoke") || args.Contains("--baseline");
        arguments = new ReportArguments
        {
            Page = !isTrial && File.Exists(ReportPage.Default) ? ReportPage.Default : null,
        };
        List<Question> selected = [];
        error = null;
        for (int i = 0; i < args.Length && error is null; i++)
        {
            string argument = args[i];
            string next = i + 1 < args.Length ? args[i + 1] : "";
            switch (argument)
            {
                case "--print":
                    arguments = arguments with { Page = null };
                    break;
                case "--large":
                    arguments = arguments with { IsLarge = true };
                    break;
                case "--page" when File.Exists(next):
                    arguments = arguments with { Page = next };
                    i++;
                    break;
                case "--baseline" when File.Exists(next):
                    arguments = arguments with { Baseline = Path.GetFullPath(args[++i]) };
                    break;
                case "--page" or "--baseline":
                    error = $"{argument} must be an existing file, but was '{next}'.";
                    break;
                case "--smoke":
                    arguments = arguments with { Pace = arguments.Pace with { IsSmoke = true } };
                    break;
                case "--rounds"
                    when int.TryParse(next, CultureInfo.InvariantCulture, out int rounds) && rounds is >= 1 and <= 99:
                    arguments = arguments with { Pace = arguments.Pace with { ChosenRounds = rounds } };
                    i++;
                    break;
                case "--rounds":
                    error = $"--rounds must be a number from 1 to 99, but was '{next}'.";
                    break;
                case "--systems" when !next.Split(',').Except(EmbeddedSystems.All, StringComparer.Ordinal).Any():
                    arguments = arguments with { Systems = next.Split(',') };
                    i++;
                    break;
                case "--systems":
                    error = $"--systems must be a comma-separated list of the systems below, but was '{next}'.";
                    break;
                default:
                    if (Bench.Answers.Questions.All.FirstOrDefault(question => question.Name == argument) is { } found)
                    {
                        selected.Add(found);
                    }
                    else
                    {
                        error = $"Unknown benchmark or option '{argument}'.";
                    }

                    break;
            }
        }

        arguments = selected.Count > 0 ? arguments with { Questions = selected } : arguments;
        return error is null;
    }
}
