using System.Diagnostics.CodeAnalysis;

namespace Graft.Bench.Answers;

/// <summary>The arguments of <c>./bench report</c>.</summary>
internal sealed record ReportArguments
{
    internal IReadOnlyList<Question> Questions { get; private init; } = Bench.Answers.Questions.All;

    /// <summary>The page to write results to; null to only print them.</summary>
    internal string? Page { get; private init; }

    /// <summary>Whether to include the long-running measurements.</summary>
    internal bool IsLarge { get; private init; }

    /// <summary>The path of the rqlite server executable.</summary>
    internal string? Rqlite { get; private init; }

    internal static bool TryParse(
        ReadOnlySpan<string> args,
        out ReportArguments arguments,
        [NotNullWhen(false)] out string? error
    )
    {
        arguments = new ReportArguments { Page = File.Exists(ReportPage.Default) ? ReportPage.Default : null };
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
                case "--rqlite" when File.Exists(next):
                    arguments = arguments with { Rqlite = next };
                    i++;
                    break;
                case "--page" or "--rqlite":
                    error = $"{argument} must be an existing file, but was '{next}'.";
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
