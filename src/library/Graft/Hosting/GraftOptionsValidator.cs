using Microsoft.Extensions.Options;

namespace Graft;

/// <summary>Validates the options, and reports all problems in one message.</summary>
internal sealed class GraftOptionsValidator : IValidateOptions<GraftOptions>
{
    public ValidateOptionsResult Validate(string? name, GraftOptions options)
    {
        try
        {
            options.ToNodeOptions();
            return ValidateOptionsResult.Success;
        }
        catch (ArgumentException invalid)
        {
            return ValidateOptionsResult.Fail(invalid.Message);
        }
    }
}
