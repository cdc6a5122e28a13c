using System.Runtime.CompilerServices;

namespace Graft.Testing;

/// <summary>Makes .NET's PBKDF2, which every login uses, work under Wine.</summary>
/// <remarks>
/// .NET calls <c>BCryptKeyDerivation</c>, which Wine 10 lacks. On Windows 7, it calls <c>BCryptDeriveKeyPBKDF2</c>
/// instead, which Wine implements (Pbkdf2Implementation.Windows.cs in dotnet/runtime). Wine could report Windows 7, but
/// that would also select the runtime's other code paths for a system that Graft doesn't support.
/// </remarks>
internal static class WinePbkdf2
{
    private const string Implementation =
        "System.Security.Cryptography.Pbkdf2Implementation, System.Security.Cryptography";

    [ModuleInitializer]
    internal static void Enable()
    {
        if (Prerequisite.IsWine)
        {
            UsesKeyDerivation(null) = false;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "s_useKeyDerivation")]
    private static extern ref bool UsesKeyDerivation([UnsafeAccessorType(Implementation)] object? type);
}
