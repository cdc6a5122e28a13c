using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Design;
using Microsoft.EntityFrameworkCore.Scaffolding;

namespace Graft.EntityFrameworkCore;

/// <summary>Generates the <c>UseGraft</c> call in a scaffolded context.</summary>
internal sealed class GraftCodeGenerator(ProviderCodeGeneratorDependencies dependencies)
    : ProviderCodeGenerator(dependencies)
{
    private static readonly MethodInfo UseGraft = typeof(GraftDbContextOptionsBuilderExtensions).GetMethod(
        nameof(GraftDbContextOptionsBuilderExtensions.UseGraft),
        [typeof(DbContextOptionsBuilder), typeof(string), typeof(Action<GraftDbContextOptionsBuilder>)]
    )!;

    public override MethodCallCodeFragment GenerateUseProvider(
        string connectionString,
        MethodCallCodeFragment? providerOptions
    ) =>
        providerOptions is null
            ? new MethodCallCodeFragment(UseGraft, connectionString)
            : new MethodCallCodeFragment(
                UseGraft,
                connectionString,
                new NestedClosureCodeFragment("x", providerOptions)
            );
}
