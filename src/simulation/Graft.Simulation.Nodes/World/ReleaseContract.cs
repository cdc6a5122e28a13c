using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Describes the JSON commands of one release of an application, so that a test can find an incompatible change before
/// the nodes refuse it. Immutable.
/// </summary>
/// <remarks>
/// When you release, store the output of <see cref="ToString"/> in a file. A test then passes that file to
/// <see cref="Parse"/>, and the result to <see cref="VerifyUpgradeFrom"/>.
/// </remarks>
public sealed class ReleaseContract
{
    private const string Reflection =
        "Uses reflection-based JSON serialization. Pass a source-generated JsonTypeInfo instead.";

    private readonly CommandContract _contract;

    private ReleaseContract(CommandContract contract) => _contract = contract;

    /// <summary>Describes a command type that is serialized with the defaults of <c>AddGraft</c>.</summary>
    /// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static ReleaseContract Of<TCommand>() => Of(JsonSerializerOptions.Web.GetTypeInfo<TCommand>());

    /// <summary>Describes a command type that is serialized with the given metadata.</summary>
    /// <param name="commands">The metadata that the application passes to <c>AddGraft</c>.</param>
    /// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
    public static ReleaseContract Of<TCommand>(JsonTypeInfo<TCommand> commands)
    {
        ArgumentNullException.ThrowIfNull(commands);
        return new ReleaseContract(new CommandCodec<TCommand>(commands).Contract);
    }

    /// <summary>Reads the output of <see cref="ToString"/>.</summary>
    /// <param name="text">The stored contract.</param>
    /// <exception cref="FormatException">The text is not a contract.</exception>
    public static ReleaseContract Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new ReleaseContract(ContractText.Read(text));
    }

    /// <summary>
    /// Verifies that this release preserves the meaning of every command that an earlier release can write, and that it
    /// can be deployed one node at a time. Additions that are used only after the rollout pass.
    /// </summary>
    /// <param name="earlier">The earlier release's contract.</param>
    /// <exception cref="CheckFailedException">
    /// A change is incompatible. For each one, the message names the type, the member and the remedy.
    /// </exception>
    public void VerifyUpgradeFrom(ReleaseContract earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        if (ContractComparison.Compare(earlier._contract, _contract) is { Count: > 0 } conflicts)
        {
            throw new CheckFailedException(
                $"The commands of the two releases are incompatible:\n- {string.Join("\n- ", conflicts)}"
            );
        }
    }

    /// <summary>Returns the contract as JSON, which is the same for equal types on every platform.</summary>
    public override string ToString() => ContractText.Write(_contract);
}
