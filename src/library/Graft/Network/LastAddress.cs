using System.Text;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The file <c>last-address</c>, which contains the address at which a node last ran on this data directory. If the
/// directory is a copy, its original is at that address.
/// </summary>
/// <remarks>The file is only a hint, because the peers also check for copies. Disk errors are ignored.</remarks>
internal static class LastAddress
{
    private const string File = "last-address";

    /// <summary>Returns the address, or null if it is unknown. Call before the runtime starts.</summary>
    internal static NodeAddress? Find(IDisk disk, NodeRuntime runtime)
    {
        try
        {
            // Releases up to 0.4.0 have no such file. The log is slower to search, and has no addresses on a witness.
            string text = disk.FileExists(File) ? Read(disk) : runtime.ReadLoggedAddress();
            return NodeAddress.TryParse(text, out NodeAddress address, out _) ? address : null;
        }
        catch (Exception failure)
            when (failure is DiskException or SnapshotException or InvalidDataException or EndOfStreamException)
        {
            return null;
        }
    }

    /// <summary>Records the address. Null means that the directory no longer has an original.</summary>
    internal static void Record(IDisk disk, NodeAddress? address)
    {
        string text = address?.ToString() ?? "";
        try
        {
            if (address is null || Read(disk) != text)
            {
                disk.ReplaceRootFile(File, Encoding.UTF8.GetBytes(text));
            }
        }
        catch (DiskException)
        {
            // A node must be able to start on a full disk.
        }
    }

    private static string Read(IDisk disk) =>
        Encoding.UTF8.GetString(disk.ReadIfExists(File, AddressBook.AddressBytesMax));
}
