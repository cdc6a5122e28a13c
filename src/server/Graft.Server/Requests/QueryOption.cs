namespace Graft.Server;

/// <summary>An option in the query string of an HTTP request.</summary>
/// <param name="Name">The name, which is case-sensitive.</param>
/// <param name="Kind">The values that the option accepts.</param>
/// <param name="Description">Markdown for the OpenAPI document. Links are relative to <c>docs/reference</c>.</param>
internal sealed record QueryOption(string Name, OptionKind Kind, string Description)
{
    /// <summary>The normalized value of a flag that is on.</summary>
    internal const string On = "true";

    /// <summary>The normalized value of a flag that is off.</summary>
    internal const string Off = "false";

    /// <summary>Other names of the option.</summary>
    internal string[] Aliases { get; init; } = [];

    /// <summary>The values of an <see cref="OptionKind.Choice"/>, in lowercase.</summary>
    internal string[] Choices { get; init; } = [];

    internal string? Example { get; init; }

    /// <summary>Whether the handler requires the option, and reports its absence.</summary>
    internal bool IsRequired { get; init; }

    /// <summary>Whether no handler reads the option, which is accepted because existing clients send it.</summary>
    internal bool IsIgnored { get; init; }

    /// <summary>The condition without which the option would have no effect, and is therefore refused.</summary>
    internal OptionRule? Rule { get; init; }

    internal static QueryOption Flag(string name, string description) => new(name, OptionKind.Flag, description);

    internal static QueryOption Count(string name, string description) => new(name, OptionKind.Count, description);

    internal static QueryOption Text(string name, string description) => new(name, OptionKind.Text, description);

    internal static QueryOption Duration(string name, string example, string description) =>
        new(name, OptionKind.Duration, description) { Example = example };

    internal static QueryOption Choice(string name, string[] choices, string description) =>
        new(name, OptionKind.Choice, description) { Choices = choices };

    internal static QueryOption Ignored(string name, OptionKind kind = OptionKind.Flag) =>
        new(name, kind, "Accepted for compatibility, with no effect.") { IsIgnored = true };

    /// <summary>Returns the canonical spelling of a value, or null if the value is invalid.</summary>
    internal string? Normalize(string value) =>
        Kind switch
        {
            OptionKind.Flag when value is "" or "1" || value.Equals(On, StringComparison.OrdinalIgnoreCase) => On,
            OptionKind.Flag when value is "0" || value.Equals(Off, StringComparison.OrdinalIgnoreCase) => Off,
            OptionKind.Duration when GoDuration.TryParse(value, out TimeSpan time) && time >= TimeSpan.Zero => value,
            OptionKind.Count or OptionKind.Position when QueryParameters.ParseCount(value) is not null => value,
            OptionKind.Position when value is "now" => value,
            OptionKind.Index when DatabaseIndex.Parse(value) is not null => value,
            OptionKind.Choice => FindChoice(value),
            OptionKind.Text or OptionKind.List => value,
            _ => null,
        };

    /// <summary>Returns the error message for an invalid value. It begins as in rqlite, if possible.</summary>
    internal string DescribeInvalid(string value) =>
        Kind switch
        {
            OptionKind.Flag => $"{Name} must be true or false{OptionTable.Suggest(value, [On, Off])}",
            OptionKind.Duration => $"{Name} is not a valid duration; use a positive number with a unit, such as 5s",
            OptionKind.Choice => $"{Name} must be {ListChoices()}{OptionTable.Suggest(value, Choices)}",
            OptionKind.Position => $"{Name} must be a position or now",
            _ => $"{Name} is not a valid integer",
        };

    private string ListChoices() =>
        Choices is [var only] ? $"{only} or omitted" : $"{string.Join(", ", Choices[..^1])} or {Choices[^1]}";

    private string? FindChoice(string value)
    {
        foreach (string choice in Choices)
        {
            if (choice.Equals(value, StringComparison.OrdinalIgnoreCase))
            {
                return choice;
            }
        }

        return null;
    }
}
