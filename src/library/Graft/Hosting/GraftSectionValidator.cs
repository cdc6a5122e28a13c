using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Graft;

/// <summary>
/// Detects configuration mistakes that the binder would silently ignore. For example, a node with a misspelled
/// <c>Join</c> would bootstrap a second cluster.
/// </summary>
internal sealed class GraftSectionValidator(IConfiguration section) : IValidateOptions<GraftOptions>
{
    public ValidateOptionsResult Validate(string? name, GraftOptions options)
    {
        string[] errors = [.. section.GetChildren().Select(ValidateKey).OfType<string>()];
        return errors.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(errors);
    }

    private static string? ValidateKey(IConfigurationSection child)
    {
        if (Find(child, GraftSection.Names) is not { } known)
        {
            return DescribeUnknown(child, GraftSection.Names);
        }

        if (known == nameof(GraftOptions.Tls))
        {
            return child
                .GetChildren()
                .Where(static part => Find(part, GraftSection.TlsNames) is null)
                .Select(static part => DescribeUnknown(part, GraftSection.TlsNames))
                .FirstOrDefault();
        }

        if (known == nameof(GraftOptions.Join) && child.Value is { Length: > 0 } text)
        {
            return $"{child.Path} must be a list of addresses, but was the string '{text}'. Use [\"{text}\"], or "
                + $"set the environment variable {child.Path.Replace(":", "__", StringComparison.Ordinal)}__0.";
        }

        return GraftSection.IsTime(known) && int.TryParse(child.Value, CultureInfo.InvariantCulture, out int days)
            ? $"{child.Path} must be a duration as hours:minutes:seconds; "
                + $"'{child.Value}' would be read as {days} days. For example, 200 ms is 00:00:00.2."
            : null;
    }

    private static string? Find(IConfigurationSection child, IReadOnlyList<string> names) =>
        names.FirstOrDefault(name => string.Equals(name, child.Key, StringComparison.OrdinalIgnoreCase));

    private static string DescribeUnknown(IConfigurationSection child, IReadOnlyList<string> names) =>
        $"{child.Path} is not a valid node option. "
        + (
            Suggestions.For(child.Key, names) is [var nearest, ..]
                ? $"Did you mean {nearest}?"
                : $"Valid options are {string.Join(", ", names.Order(StringComparer.Ordinal))}."
        );
}
