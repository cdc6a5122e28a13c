using System.Text.RegularExpressions;

namespace Graft.Cli;

/// <summary>Hides the secret part of tokens. Errors quote mistyped arguments, and often end up in logs.</summary>
internal static partial class TokenMask
{
    internal static string Apply(string text) =>
        text.Contains("graft_", StringComparison.Ordinal) ? Token().Replace(text, "${id}[redacted]") : text;

    internal static Failure Apply(Failure failure) =>
        failure with
        {
            Message = Apply(failure.Message),
            Facts = [.. failure.Facts.Select(Apply)],
            Hints = [.. failure.Hints.Select(Apply)],
        };

    // Also matches a truncated token.
    [GeneratedRegex("(?<id>graft_[0-9a-f]{12}_)[0-9a-f]+", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Token();
}
