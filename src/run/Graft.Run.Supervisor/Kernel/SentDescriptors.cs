using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>Decodes the SCM_RIGHTS of <c>sendmsg</c> and <c>sendmmsg</c> (__scm_send in net/core/scm.c).</summary>
internal static class SentDescriptors
{
    /// <summary>Lists the descriptors that a suspended call sends, as far as its memory is readable.</summary>
    internal static List<int> List(in Notification call)
    {
        // UIO_MAXIOV, the size of struct mmsghdr, and the offset of msg_control, which msg_controllen follows.
        const uint MessagesMax = 1024;
        const ulong MessageBytes = 64;
        const ulong ControlOffset = 32;
        uint count = (SystemCall)call.Number == SystemCall.SendMessage ? 1 : unchecked((uint)call.Argument2);
        Span<ulong> control = stackalloc ulong[2];
        List<int> found = [];
        for (uint index = 0; index < Math.Min(count, MessagesMax); index++)
        {
            ulong address = unchecked(call.Argument1 + (index * MessageBytes) + ControlOffset);
            if (CallListener.TryReadMemory(call.Process, address, MemoryMarshal.AsBytes(control)) && control[1] != 0)
            {
                // The kernel's limit is net.core.optmem_max, 128 KiB by default.
                byte[] bytes = new byte[Math.Min(control[1], 1 << 20)];
                CallListener.TryReadMemory(call.Process, control[0], bytes);
                AddRights(bytes, found);
            }
        }

        return found;
    }

    // A struct cmsghdr has a length, a level and a type, and is aligned to 8 bytes.
    private static void AddRights(ReadOnlySpan<byte> rest, List<int> found)
    {
        const int HeaderBytes = 16;
        const long SocketRights = 0x1_0000_0001;
        while (
            rest.Length >= HeaderBytes
            && BitConverter.ToInt32(rest) is >= HeaderBytes and int length
            && length <= rest.Length
        )
        {
            if (BitConverter.ToInt64(rest[8..]) == SocketRights)
            {
                found.AddRange(MemoryMarshal.Cast<byte, int>(rest[HeaderBytes..length]));
            }

            rest = rest[Math.Min(rest.Length, (length + 7) & ~7)..];
        }
    }
}
